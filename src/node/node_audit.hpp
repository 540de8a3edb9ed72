// NodeAudit: converts events of the registry, the HTTP API and the services to records of the audit log.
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

#include "base/clock.hpp"
#include "base/executor.hpp"
#include "deploy/deployment.hpp"
#include "jobs/job.hpp"
#include "registry/call_audit.hpp"
#include "service_layer/node_view.hpp"
#include "state/audit_chain.hpp"
#include "state/audit_log.hpp"

namespace p2p {

class NodeAudit final : public CallAudit {
 public:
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

  void record_denial(const AuditEvent& event);
  void record(const AuditEvent& event, std::function<void(bool)> done);
  /// As NodeView::record_start.
  [[nodiscard]] std::uint64_t record_start(const AuditEvent& event, std::function<void(bool)> done);
  void service_loaded(const std::string& service, const std::string& hash, bool succeeded);
  /// A version of a service was installed or, without a package, removed.
  void service_deployed(const std::string& service, const std::string& package);
  /// How the command of a job ended: the record of its start cannot tell.
  void job_ended(const JobRecord& job);
  /// The same for a rollout.
  void rollout_ended(const Deployment& deployment);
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
  void node_started(const std::string& configuration);
  /// A setting was changed by SIGHUP. `applied`: it takes effect now, else after a restart.
  void setting_changed(const std::string& setting, bool applied);
  [[nodiscard]] AuditCounters counters() const { return log_->counters(); }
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
