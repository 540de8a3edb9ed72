#include "audit/node_audit.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "audit/audit_files.hpp"
#include "audit/audit_reader.hpp"
#include "audit/reserve_use.hpp"
#include "audit/secret_params.hpp"

namespace p2p {
namespace {

AuditRecord record_of(const AuditEvent& event) {
  AuditRecord record;
  if (event.caller != nullptr) set_actor(record, *event.caller);
  record.peer = event.peer;
  record.action = event.action;
  record.object = event.object;
  record.outcome = event.outcome;
  record.trace_id = trace_text(event.trace);
  if (!event.params.is_null()) record.set_params(with_secret_params_masked(event.params), true);
  return record;
}

/// Whether a node reads this one for a list such as GET /cluster/logs (cluster_read_options), or follows a job's command.
/// What of that concerns an administrator, that node records. Services also call without a trace, but under names of
/// their own.
bool is_read_for_list(const AuditedCall& call) {
  const bool is_of_service =
      call.peer.empty() || call.caller == nullptr || call.caller->subject.starts_with("service:");
  constexpr std::array<std::string_view, 7> reads{
      "system/read_log", "system/read_audit",     "system/list_jobs",   "system/get_job",
      "system/read_job", "system/follow_command", "system/read_command"};
  const bool is_read = std::ranges::find(reads, call.path) != reads.end();
  return is_read && !is_of_service && call.trace == TraceId{};
}

/// The record job.end says how such a command ended, so its first record is also its last, unless it cannot begin.
bool starts_command_of_job(const AuditedCall& call) { return call.path == "system/start_command"; }

/// A call that a service makes for a user has that user's identity.
bool has_identity_of_service(const AuditedCall& call) {
  return call.caller != nullptr && call.caller->subject.starts_with("service:");
}

void set_params_of(AuditRecord& record, const AuditedCall& call) {
  if (!call.shows_params && !call.params_sha256.empty()) {
    record.params_sha256 = call.params_sha256;
  } else if (starts_command_of_job(call)) {  // its `secrets` and `credential` only name them
    record.set_params(call.params, call.shows_params);
  } else if (call.shows_params) {
    record.set_params(with_secret_params_masked(call.params), true);
  } else {
    const Value masked = masked_for_digest(call.params);
    record.set_params(masked.is_null() ? call.params : masked, false);
  }
}

/// The result is not sent, since it may hold a secret that the audit log does not know of. But the nodes that have not
/// confirmed the change must not get lost with it.
Error change_not_recorded(const NodeAudit& audit, const Value& result) {
  const Value& unconfirmed = result["unreachable"];
  if (!unconfirmed.is_array() || unconfirmed.size() == 0) return audit.not_recorded("the change was made");
  std::string names;
  for (const Value& node : unconfirmed.as_array()) names += (names.empty() ? "" : ", ") + node.as_string();
  return audit.not_recorded("the change was made on this node (not confirmed by " + names + ')')
      .with("unreachable", unconfirmed);
}

}  // namespace

void set_actor(AuditRecord& record, const Caller& caller) {
  record.actor = caller.subject;
  record.role = role_name(caller.role);
  record.amr = caller.amr;
  record.jti = caller.jti.substr(0, 8);
  record.rule.clear();
  for (const std::string& id : caller.rules) record.rule += (record.rule.empty() ? "" : ",") + id;
}

AuditRecord NodeAudit::record_of(const AuditedCall& call) const {
  AuditRecord record;
  if (call.caller != nullptr) set_actor(record, *call.caller);
  record.peer = call.peer;
  record.action = "rpc";
  record.object = call.path + '@' + node_id_;
  record.outcome = starts_command_of_job(call) && call.outcome == "ok" ? "started" : call.outcome;
  record.ms = static_cast<std::uint64_t>(call.milliseconds);
  record.trace_id = trace_text(call.trace);
  return record;
}

std::uint64_t NodeAudit::append_start(AuditRecord record, AuditLog::OnDone done) {
  const std::uint64_t call = last_call_.fetch_add(1, std::memory_order_relaxed) + 1;
  record.call = call;
  record.starts = std::exchange(record.action, audit_start_action);
  record.outcome = "started";
  if (done)
    log_->append(std::move(record), Durability::now, std::move(done));
  else
    log_->append_start(std::move(record));
  return call;
}

/// 0 when the log has no start record to pair it with.
std::uint64_t NodeAudit::call_of_end(std::uint64_t call) {
  return call == 0 || log_->withdraw_start(call) ? 0 : call;
}

bool NodeAudit::record_start(AuditedCall& call, std::move_only_function<void(bool)> done) {
  if (is_read_for_list(call)) return false;
  const bool waits = static_cast<bool>(done);
  // An admin method must not run while its count would be withheld. It gets a start record then, which the log refuses.
  if (has_identity_of_service(call) && log_->summarises() && (!waits || !withholds_summaries(*this))) {
    call.id = 0;
    return false;
  }
  AuditRecord record = record_of(call);
  set_params_of(record, call);
  call.params_sha256 = record.params_sha256;
  if (waits && starts_command_of_job(call)) {
    record.outcome = "started";
    call.id = last_call_.fetch_add(1, std::memory_order_relaxed) + 1;
    log_->append(std::move(record), Durability::now, std::move(done));
  } else {
    call.id = append_start(std::move(record), std::move(done));
  }
  return waits;
}

void NodeAudit::record_call(AuditedCall call, std::move_only_function<void(bool)> done) {
  const bool is_recorded = starts_command_of_job(call) && call.id != 0 && call.outcome == "ok";
  const bool is_counted = call.id == 0 && has_identity_of_service(call) && log_->summarises();
  if (is_counted) log_->count_call(record_of(call));
  if (is_recorded || is_counted || is_read_for_list(call)) {
    if (done) executor_->post([done = std::move(done)]() mutable { done(true); });
    return;
  }
  const std::uint64_t start = starts_command_of_job(call) ? 0 : call_of_end(call.id);
  AuditRecord record = record_of(call);
  record.call = start;
  set_params_of(record, call);
  const Durability durability = done ? Durability::now : Durability::soon;
  log_->append(std::move(record), durability, std::move(done));
}

std::move_only_function<void(bool)> LoopAudit::on_this_loop(std::move_only_function<void(bool)> done) {
  if (!done) return nullptr;
  return [&loop = loop_, done = std::move(done)](bool written) mutable {
    loop.post([done = std::move(done), written]() mutable { done(written); });
  };
}

bool LoopAudit::record_start(AuditedCall& call, std::move_only_function<void(bool)> done) {
  return audit_.record_start(call, on_this_loop(std::move(done)));
}

void LoopAudit::record_call(AuditedCall call, std::move_only_function<void(bool)> done) {
  audit_.record_call(std::move(call), on_this_loop(std::move(done)));
}

void NodeAudit::count_refusal(std::string_view kind) {
  const std::lock_guard lock(mutex_);
  ++refusals_[std::string(kind)];
}

NodeAudit::Refusals NodeAudit::refusals() const {
  const std::lock_guard lock(mutex_);
  return refusals_;
}

void NodeAudit::record_denial(const AuditedCall& call, std::string_view reason) {
  count_refusal(reason);
  AuditRecord record = record_of(call);
  record.outcome = reason;
  log_->deny(std::move(record));
}

void NodeAudit::record_denial(const AuditEvent& event) {
  count_refusal(event.kind);
  log_->deny(p2p::record_of(event));
}

void NodeAudit::record(const AuditEvent& event, std::move_only_function<void(bool)> done) {
  AuditRecord record = p2p::record_of(event);
  record.call = call_of_end(event.call);
  log_->append(std::move(record), Durability::now, std::move(done));
}

std::uint64_t NodeAudit::record_start(const AuditEvent& event, std::move_only_function<void(bool)> done) {
  return append_start(p2p::record_of(event), std::move(done));
}

void NodeAudit::record_outcome(AuditEvent event, Result<Value> result, Done done) {
  if (!result)
    event.outcome = errc_name(result.error().code());
  else if (event.outcome.empty())
    event.outcome = "ok";
  // The error's name alone would be read as "nothing happened".
  if (!result && (result.error().detail()["reason"] == Value("outcome_unknown") ||
                  result.error().detail()["partly_done"] == Value(true)))
    event.params.set("may_have_taken_effect", result.error().message());
  // For unauthenticated callers only refusals are recorded, and identical ones at most once a second, so
  // that they cannot fill the disk.
  if (!result && event.caller == nullptr) return done(std::move(result));
  record(event, [this, result = std::move(result), done = std::move(done)](bool written) mutable {
    if (written || !result)
      return done(std::move(result));  // the error of a failed request says what was done
    done(fail(change_not_recorded(*this, *result)));
  });
}

void NodeAudit::run_recorded(AuditEvent event, const std::function<void(Done)>& command, Done done) {
  if (!can_record(*this, event.caller)) return done(fail(cannot_record("the command was not run")));
  // Only a start record with a callback may use the whole reserve.
  if (event.call == 0)
    event.call = record_start(event, has_room() ? AuditLog::OnDone() : AuditLog::OnDone([](bool) {}));
  command([this, event = std::move(event), done = std::move(done)](Result<Value> result) mutable {
    event.outcome = result ? "ok" : errc_name(result.error().code());
    // A command reports its old and new values with Differences::record_in.
    if (result && result->find("change_count") != nullptr)
      for (const char* name : {"changes", "change_count"})
        event.params.set(name, std::as_const(*result)[name]);
    record(event, [this, result = std::move(result), done = std::move(done)](bool written) mutable {
      done(written ? std::move(result) : fail(not_recorded("the command was run")));
    });
  });
}

void NodeAudit::record_own(std::string action, std::string object, std::string outcome) {
  AuditRecord record;
  record.actor = node_id_;
  record.action = std::move(action);
  record.object = std::move(object);
  record.outcome = std::move(outcome);
  append(std::move(record));
}

Error NodeAudit::cannot_record(std::string_view consequence) const {
  return {Errc::audit_unavailable,
          fmt::format("audit log: cannot be written: {}, so {}; fix the cause on node {} and try again; "
                      "GET /readyz shows when it has recovered",
                      problem(), consequence, node_id_)};
}

Error NodeAudit::not_recorded(std::string_view done) const {
  return {Errc::audit_unavailable,
          fmt::format("audit log: {}, but could not be recorded: {}", done, problem()),
          Value{{"sent", true}}};
}

Result<AuditRows> NodeAudit::read_now(const AuditQuery& query) const {
  auto page = read_audit_page(file_, {query.before, query.limit, query.text, query.filter, query.since});
  if (!page) return fail(std::move(page.error()));
  const bool is_whole = query.text.empty() && !query.filter && query.since.empty();
  return AuditRows{std::move(page->lines), page->next, is_whole ? Value(page->newest) : Value()};
}

Result<std::vector<std::string>> NodeAudit::read_latest(const AuditQuery& query) const {
  return read_latest_audit(file_, {query.before, query.limit, query.text, query.filter, query.since});
}

/// A log that is rotated meanwhile seems to lack a file: then once more.
Result<AuditVerdict> NodeAudit::verify(std::span<const WitnessedHead> heads) const {
  Result<AuditVerdict> verdict = verify_audit_log(file_, heads);
  if (verdict && !verdict->broken) return verdict;
  return verify_audit_log(file_, heads);
}

bool NodeAudit::contains(const AuditLink& link) const { return audit_log_contains(file_, link); }

void NodeAudit::read(const AuditQuery& query, std::move_only_function<void(Result<AuditRows>)> done) const {
  using Done = std::move_only_function<void(Result<AuditRows>)>;
  auto callback = std::make_shared<Done>(std::move(done));
  const bool accepted = executor_->run_blocking([this, query, callback] {
    executor_->post([callback, rows = read_now(query)]() mutable { (*callback)(std::move(rows)); });
  });
  if (accepted) return;
  executor_->post([callback] {
    (*callback)(
        fail(Errc::overloaded,
             "cannot read the audit log now: the node is busy with other files; try again in a few seconds",
             Value{{"retry_after", 1}}));
  });
}

}  // namespace p2p
