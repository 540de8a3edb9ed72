// NodeAudit: turns calls, requests and events of the node into records of the audit log, and reads them again.
//
// Threads: any. The callbacks of `record_call` and `record` run on the main loop.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <span>
#include <string>

#include "audit/audit_chain.hpp"
#include "audit/audit_log.hpp"
#include "base/threads/executor.hpp"
#include "base/time/clock.hpp"
#include "model/audit_event.hpp"
#include "registry/call_audit.hpp"

namespace p2p {

/// A query for a page of the audit log, and its result.
struct AuditQuery {
  std::uint64_t before = ~std::uint64_t{0};  ///< records with a lower number
  std::size_t limit = 100;
  std::string text;                                     ///< only records that contain it; lower case
  std::function<bool(std::string_view line)> filter{};  ///< only records for which it is true
  std::string since{};                                  ///< only records of this time and later, as in `ts`
};
struct AuditRows {
  std::vector<std::string> lines;  ///< JSON objects, newest first
  std::uint64_t next = 0;          ///< `before` of the next page; 0: there is none
  Value total;                     ///< null when it was not counted
};

void set_actor(AuditRecord& record, const Caller& caller);

class NodeAudit final : public CallAudit {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;

  explicit NodeAudit(std::string node_id) : node_id_(std::move(node_id)) {}
  /// Sets the log. No other function may be called before.
  void open(AuditLog& log, std::filesystem::path file, Executor& executor) {
    log_ = &log;
    file_ = std::move(file);
    executor_ = &executor;
  }

  [[nodiscard]] bool writable() const override { return log_->writable(); }
  [[nodiscard]] std::string problem() const override { return log_->problem(); }
  [[nodiscard]] bool record_start(AuditedCall& call, std::move_only_function<void(bool)> done) override;
  void record_call(AuditedCall call, std::move_only_function<void(bool)> done) override;
  void record_denial(const AuditedCall& call, std::string_view reason) override;

  /// Number of refusals by their kind.
  using Refusals = std::map<std::string, std::uint64_t, std::less<>>;
  [[nodiscard]] Refusals refusals() const;

  /// Records a refused request; equal ones are combined.
  void record_denial(const AuditEvent& event);
  /// Records an action. `done` is called when the record is on disk (true) or could not be written (false).
  void record(const AuditEvent& event, std::move_only_function<void(bool)> done = [](bool) {});
  /// Records that an action begins, and returns the `call` for the record of its end. `done` is called later, as for
  /// `record`; without it nothing waits for the disk.
  [[nodiscard]] std::uint64_t record_start(const AuditEvent& event, std::move_only_function<void(bool)> done);
  /// Completes `event` with the outcome of a change, and passes `result` on when the record is on disk. An error of a
  /// caller without a token is passed on at once.
  void record_outcome(AuditEvent event, Result<Value> result, Done done);
  /// Runs `command` between a record of its start and one of its outcome, or not at all if the log cannot be written.
  void run_recorded(AuditEvent event, const std::function<void(Done)>& command, Done done);
  /// Records what the node does by itself. Nothing waits for the disk.
  void record_own(std::string action, std::string object, std::string outcome = "ok");
  void append(AuditRecord record) { log_->append(std::move(record), Durability::soon); }

  /// The error of a request that is refused because it cannot be recorded. `consequence`: "no token was issued".
  [[nodiscard]] Error cannot_record(std::string_view consequence) const;
  /// The error when the record failed afterwards. `done`: "the command was run".
  [[nodiscard]] Error not_recorded(std::string_view done) const;

  /// The last record that is on disk.
  [[nodiscard]] AuditLink head() const { return log_->head(); }
  [[nodiscard]] std::uint64_t last_urgent() const { return log_->last_urgent(); }
  [[nodiscard]] const std::filesystem::path& file() const noexcept { return file_; }
  /// Reads a page on a thread of the pool; `done` is called later, from the event loop.
  void read(const AuditQuery& query, std::move_only_function<void(Result<AuditRows>)> done) const;
  /// Reads a page on this thread, which it blocks.
  [[nodiscard]] Result<AuditRows> read_now(const AuditQuery& query) const;
  /// The records with the latest times (read_latest_audit), likewise.
  [[nodiscard]] Result<std::vector<std::string>> read_latest(const AuditQuery& query) const;
  /// Checks the chain of all records and that it has these heads, likewise.
  [[nodiscard]] Result<AuditVerdict> verify(std::span<const WitnessedHead> heads) const;
  /// Whether the log has this record, likewise.
  [[nodiscard]] bool contains(const AuditLink& link) const;
  [[nodiscard]] AuditCounters counters() const { return log_->counters(); }
  [[nodiscard]] AuditSpace space() const { return log_->space(); }
  /// Whether it can be written without its reserve.
  [[nodiscard]] bool has_room() const { return writable() && space() != AuditSpace::full; }
  [[nodiscard]] AuditUsage usage() const { return log_->usage(); }

 private:
  [[nodiscard]] AuditRecord record_of(const AuditedCall& call) const;
  [[nodiscard]] std::uint64_t append_start(AuditRecord record, AuditLog::OnDone done);
  [[nodiscard]] std::uint64_t call_of_end(std::uint64_t call);
  void count_refusal(std::string_view kind);

  std::string node_id_;
  AuditLog* log_ = nullptr;
  std::filesystem::path file_;
  Executor* executor_ = nullptr;
  std::atomic<std::uint64_t> last_call_{0};
  mutable std::mutex mutex_;  // guards refusals_
  Refusals refusals_;
};

/// The same for a side loop: callbacks run there.
class LoopAudit final : public CallAudit {
 public:
  LoopAudit(NodeAudit& audit, Executor& loop) : audit_(audit), loop_(loop) {}

  [[nodiscard]] bool writable() const override { return audit_.writable(); }
  [[nodiscard]] std::string problem() const override { return audit_.problem(); }
  [[nodiscard]] bool record_start(AuditedCall& call, std::move_only_function<void(bool)> done) override;
  void record_call(AuditedCall call, std::move_only_function<void(bool)> done) override;
  void record_denial(const AuditedCall& call, std::string_view reason) override {
    audit_.record_denial(call, reason);
  }

 private:
  [[nodiscard]] std::move_only_function<void(bool)> on_this_loop(std::move_only_function<void(bool)> done);

  NodeAudit& audit_;
  Executor& loop_;
};

}  // namespace p2p
