// ServiceInstance: one loaded version of a service. Implemented by hosting for a library in this process, and
// by host for a separate process.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <p2p/service.hpp>

#include "framework/background_report.hpp"
#include "framework/confinement.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

/// What of a service's code stays in this process after it was unloaded.
struct CodeLeft {
  enum class Why {
    nothing,   ///< nothing stays
    callable,  ///< nothing of it runs, but others may have pointers to it
    threads,   ///< threads that it has started still run
    loader     ///< the dynamic loader keeps it, as it may still have to destroy variables of threads
  };
  Why why = Why::nothing;
  std::string reason;     ///< "2 threads that the service started are still running"
  std::size_t bytes = 0;  ///< of memory
};

/// The process of a service with `[program]`.
struct ProgramProcess {
  std::int64_t pid = 0;  ///< 0 until it is ready
  std::uint16_t port = 0;
  std::string host{};
};

/// How far a program with an `endpoints_signal` has followed the changes of the endpoint files, which are numbered.
struct EndpointsReload {
  static constexpr std::int64_t first_change = 1;  ///< stands for all changes before this node started
  std::int64_t wanted = 0, loaded = 0;
  std::string problem{};  ///< why the last signal had no effect
};

class ServiceInstance {
 public:
  ServiceInstance() = default;
  ServiceInstance(const ServiceInstance&) = delete;
  ServiceInstance& operator=(const ServiceInstance&) = delete;
  virtual ~ServiceInstance() = default;

  /// SERVICE_NAME, or the folder's name.
  [[nodiscard]] virtual const std::string& name() const = 0;
  /// Whether calls may name the folder instead: a service of the first implementation had both names.
  [[nodiscard]] virtual bool is_called_by_folder() const noexcept { return false; }
  [[nodiscard]] virtual std::string_view language() const = 0;   ///< "cpp", "python", ...
  [[nodiscard]] virtual std::string_view isolation() const = 0;  ///< "in_process", "process", "builtin"
  /// SHA-256 of what was loaded, in hexadecimal, for the audit log; empty for the built-in service.
  [[nodiscard]] virtual const std::string& content_hash() const = 0;
  [[nodiscard]] virtual BaseService& object() = 0;
  /// The memory of its processes, measured once a second; 0 if unknown, as for a service inside the node.
  [[nodiscard]] virtual std::size_t memory_bytes() const { return 0; }
  [[nodiscard]] virtual Confinement confinement() const { return {}; }

  /// `handler` is called once if the service's process ends unexpectedly, with the reason: "was ended by
  /// signal 11". Never called for a service inside the node.
  using ExitHandler = std::move_only_function<void(std::string why)>;
  virtual void on_unexpected_exit(ExitHandler handler) { (void)handler; }
  /// Called before cleanup() with `timeouts.stop`.
  virtual void set_stop_timeout(std::chrono::milliseconds timeout) { (void)timeout; }
  /// Kills its process, if it still has one.
  virtual void kill_process() {}
  /// Whether the runner of a program has killed it at `timeouts.stop`.
  [[nodiscard]] virtual bool was_killed_at_stop() const { return false; }

  /// As in LiveService, for timers that run in the service's own process.
  virtual void hold_timers(bool held) { (void)held; }
  [[nodiscard]] virtual bool is_finishing_timers() const { return false; }
  /// Null unless its timers and tasks run in its own process.
  [[nodiscard]] virtual const BackgroundReport* background() const { return nullptr; }

  /// Whether it has its own hand_over(), and so keeps state in memory that its successor needs.
  [[nodiscard]] virtual bool has_hand_over() const { return false; }

  /// False if it is known to have no config_changed(), so that it cannot refuse a new `config`.
  [[nodiscard]] virtual bool has_config_changed() const { return true; }

  /// Whether it runs from code that was loaded, so that changes of the folder do not reach it.
  [[nodiscard]] virtual bool has_loaded_code() const { return true; }
  /// Whether `recreate` starts the same code, even if the folder has changed since.
  [[nodiscard]] virtual bool can_start_again() const { return has_loaded_code(); }

  /// Why it would not start again if it were stopped now; usually empty.
  [[nodiscard]] virtual std::string obstacle_to_restart() const { return {}; }

  // Only for programs.
  [[nodiscard]] virtual ProgramProcess program() const { return {}; }
  virtual void configure_program(const ServiceSettings& /*settings*/) {}
  /// Replaces `timeouts.start`, after `configure_program`. `name` says in messages where the limit comes from.
  virtual void set_start_limit(std::chrono::milliseconds /*limit*/, const std::string& /*name*/) {}
  /// Throws if it cannot start even after the running version has ended, which has `own_port`.
  [[nodiscard]] virtual Task<> precheck(std::uint16_t /*own_port*/) { co_return; }
  virtual void signal_endpoints_changed(std::int64_t /*change*/) {}
  [[nodiscard]] virtual EndpointsReload endpoints_reload() const { return {}; }
  /// `seen` gets "new connections from 10.0.0.5" if it gets new work in that time, other than its checks.
  using TrafficSeen = std::move_only_function<void(const std::string& traffic)>;
  virtual void watch_traffic(std::chrono::milliseconds /*time*/, TrafficSeen seen) { (void)seen; }
  /// If so, a stopping node calls `detach` instead of cleanup(), and `unload` then leaves the process running.
  [[nodiscard]] virtual bool outlives_node() const { return false; }
  virtual void detach() {}
  /// False for a program that an earlier node has started with other variables.
  [[nodiscard]] virtual bool was_started_with(const Value& /*config*/) const { return true; }
  /// It has become the running version.
  virtual void record_as_serving() {}
  /// Makes further instances from the same files, also after this one has been destroyed.
  using Factory = std::function<std::unique_ptr<ServiceInstance>()>;
  [[nodiscard]] virtual Factory factory() const { return {}; }

  struct Recreated {
    std::string problem{};  ///< why there is no new object; empty: there is one
    CodeLeft left{};        ///< of the old one; threads may still use its object and its logger
  };
  /// Replaces the object by a new one of the same code; none of its calls may run any more. Used for a restart, and
  /// to return to the previous version when a reload that stopped it first has failed.
  [[nodiscard]] virtual Recreated recreate() = 0;

  /// Destroys the object and unloads its code as far as nothing can use it any more. Call it again to learn
  /// whether threads that it has started have ended meanwhile.
  virtual CodeLeft unload() = 0;

  /// Optional work before and after its first start, which must await the task that it is given. It copies data from
  /// another account, so no other version of a program may run meanwhile, whatever its port.
  std::function<Task<>(detail::Runtime&, Task<>)> around_initialize;
};

}  // namespace p2p
