// Process: the simulated process of one copy of a service. It behaves as its version, its variables and the defects of its
// machine say, and lets the rules check each start and stop.
//
//   spawned ─▶ starting ─▶ working ─▶ stopping ─▶ ended
//
// Lifetime: it ends with its node at the latest.
#pragma once

#include <memory>
#include <string>

#include "framework/service_instance.hpp"
#include "host/process_fence.hpp"
#include "tests/simulation/services/world.hpp"

namespace p2p::sim {

/// A value that begins with one of these is rejected by a service, or makes it unhealthy.
inline constexpr std::string_view invalid_value = "invalid", harmful_value = "harmful";

struct Launch {
  World* world = nullptr;
  Machine* machine = nullptr;
  std::string service{};
  Version version{};
  std::shared_ptr<ProcessFence> fence{};  ///< of an exclusive service
};

class Process {
 public:
  enum class State { spawned, starting, working, stopping, ended };

  explicit Process(Launch its_launch);
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;
  ~Process();

  /// These two return when that step will be over.
  [[nodiscard]] Instant begin_start();
  [[nodiscard]] Instant begin_stop();
  /// Throws if the start has failed.
  void finish_start(const Value& config);
  /// Throws if it rejects a value.
  void configure(const Value& config);
  [[nodiscard]] bool check_health();
  /// It exits as expected.
  void end();
  /// By its node.
  void kill();
  void crash(const std::string& why);
  /// Ends it if its lease has expired, or if it is due to crash.
  void watch();
  void on_unexpected_exit(ServiceInstance::ExitHandler handler);

  [[nodiscard]] State state() const { return state_; }
  /// From the beginning of its start to the end of its stop.
  [[nodiscard]] bool is_active() const { return state_ != State::spawned && state_ != State::ended; }
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] const Value& config() const { return config_; }
  /// "shop 3 good on w1"
  [[nodiscard]] std::string title() const;

  const Launch launch;

 private:
  [[nodiscard]] Defect defect() const;
  void lose_lease();
  void report_exit();

  World& world_;
  State state_ = State::spawned;
  Instant working_since_{};
  bool is_fenced_ = false;  // its lease has expired
  Value config_ = Value::object();
  std::string exit_reason_;
  ServiceInstance::ExitHandler on_exit_;
};

}  // namespace p2p::sim
