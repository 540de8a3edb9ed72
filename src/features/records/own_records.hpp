// OwnRecords: implements the NodeRecords of the service `system` with the node's log, audit log, traces and
// counters of calls.
//
// Threads: the main loop; any for read_audit and verify_audit.
// Lifetime: all constructor arguments outlive it.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>

#include <system/node_records.hpp>

#include "audit/node_audit.hpp"
#include "base/log/log.hpp"
#include "base/time/clock.hpp"
#include "model/unexpected_error.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

class JournalReaders;
class LogReading;

class OwnRecords final : public system_service::NodeRecords {
 public:
  struct Sources {
    LogRing& log;
    const NodeAudit& audit;
    std::span<const TraceRing> traces;  ///< of all loops
    std::function<Value()> load;
    const Clock& clock;
    std::function<Value()> problems = {};
    std::function<Result<Value>()> verify_audit = {};  ///< blocks
    JournalReaders* journal = nullptr;
    const Log* writer = nullptr;  ///< of `log`
  };
  OwnRecords(Sources sources, std::string node_id);
  OwnRecords(const OwnRecords&) = delete;
  OwnRecords& operator=(const OwnRecords&) = delete;
  ~OwnRecords() = default;

  [[nodiscard]] std::unique_ptr<system_service::LogLines> read_log(
      const system_service::LogFilter& filter) override;
  [[nodiscard]] std::unique_ptr<system_service::JournalLines> read_journal(
      const system_service::JournalFilter& filter) override;
  [[nodiscard]] std::vector<Value> read_audit(const system_service::AuditFilter& filter) const override;
  [[nodiscard]] Value verify_audit() const override;
  [[nodiscard]] std::vector<Value> read_calls(const system_service::CallFilter& filter) const override;
  [[nodiscard]] Value load() const override { return sources_.load(); }
  [[nodiscard]] Value problems(Role reader) const override {
    return without_exceptions(sources_.problems(), reader);
  }
  /// Ends the calls that follow the log. Their callers go on elsewhere, or later.
  void end_log_readers();

 private:
  const Sources sources_;
  const std::string node_id_;
  const std::uint64_t run_;  // as in LogPosition
  std::set<LogReading*> log_readers_;
};

}  // namespace p2p
