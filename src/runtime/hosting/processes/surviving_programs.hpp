// SurvivingPrograms: the programs that keep running between one node and the next. A record names the unit that serves;
// the next node adopts that one, and ends all others of its port, such as a version that was lingering or starting.
//
// Threads: the main loop's.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "host/service_host.hpp"
#include "hosting/accounts/account_choice.hpp"
#include "launcher/launch_request.hpp"
#include "model/documents/document.hpp"

namespace p2p {

/// The file nodes/PORT/run/SERVICE.program. Nothing in it depends on the runner's word. Other releases read it too.
struct ProgramRecord {
  std::uint32_t slot = 0, uid = 0;
  std::int32_t runner_pid = 0;
  std::string cgroup{}, host{};
  std::uint16_t port = 0;
  std::string service_toml{};
  std::string content{}, program{};        ///< as in ExaminationResult
  std::string environment{}, variables{};  ///< digests
  UnknownMembers unknown{};

  static const DocumentType document;
};

class SurvivingPrograms : public std::enable_shared_from_this<SurvivingPrograms> {
 public:
  SurvivingPrograms(Executor& loop, Log& log, AccountPolicy policy, std::shared_ptr<StoppingUnits> stopping)
      : loop_(loop), log_(log), policy_(std::move(policy)), stopping_(std::move(stopping)) {}

  /// Returns the records of those to adopt, by service. Call it before this node starts a unit.
  [[nodiscard]] std::map<std::string, ProgramRecord> take_over();
  void write(const std::string& service, const ProgramRecord& record);
  /// Deletes the record, unless it names another unit by now.
  void forget(const std::string& service, std::uint32_t slot);
  /// Stops a unit gracefully. Until it is gone, no other version of the service starts.
  void end(const std::string& service, std::uint32_t slot,
           std::chrono::milliseconds linger = ProgramSettings().linger);
  /// The node is stopping. What it lets go of from now on is left to the next one.
  void stop() noexcept { is_stopped_ = true; }
  /// Whether no node will follow that could adopt them (packaging/end-programs).
  [[nodiscard]] bool must_end() const;

 private:
  [[nodiscard]] static std::int64_t time_of_end_request();
  [[nodiscard]] std::string path_of(const std::string& service) const;
  [[nodiscard]] Result<ProgramRecord> read(const std::string& service) const;
  void await_end(const launcher::Request& unit, Instant ask_at, bool has_asked);

  Executor& loop_;
  Log& log_;
  const AccountPolicy policy_;
  const std::shared_ptr<StoppingUnits> stopping_;
  const std::int64_t earlier_end_request_ = time_of_end_request();
  bool is_stopped_ = false;
};

}  // namespace p2p
