// ClusterVars: the leader asks the machines of the running change, and saves each step that VarRollout decides.
#include "audit/node_audit.hpp"
#include "model/value_text.hpp"
#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

/// Why the step that was just decided makes the change a failure; usually empty. A user's cancellation is no such step.
std::string failure_in_step(const VarChange& change, bool was_trying) {
  if (!change.error.empty()) return was_trying ? "is being undone: " + change.error : "";
  for (const VarChange::Machine& machine : change.machines)
    if (change.phase == VarChange::Phase::ended && machine.state == VarChange::State::failed)
      return "is incomplete: " + machine.id + ": " + machine.note;
  return {};
}

}  // namespace

void ClusterVars::drive() {
  const VarChange* const change = table_.snapshot().running();
  if (change == nullptr || !node_.leadership.is_leader()) {
    rollout_ = {};
    return stalled_.clear();
  }
  if (node_.is_stopping || table_.is_writing() || std::exchange(is_asking_, true)) return;
  const std::uint64_t version = table_.snapshot().version;
  std::vector<std::string> others;
  for (const VarChange::Machine& machine : change->machines)
    if (rollout_.seeks_readers() && machine.state == VarChange::State::waiting) others.push_back(machine.id);
  ask(VarRollout::watched(*change), {{"version", version}}, [this, version, others](VarReports watched) {
    ask(others, Value::object(), [this, version, reports = std::move(watched)](VarReports more) mutable {
      is_asking_ = false;
      reports.merge(more);
      if (version == table_.snapshot().version && !node_.is_stopping && !table_.is_writing())
        advance(reports);
    });
  });
}

/// A coordinator that has just started knows no machine yet.
VarProgress ClusterVars::progress_of(const VarReports& reports, const std::string& id) const {
  using Kind = VarProgress::Kind;
  constexpr std::chrono::seconds time_to_find_machines{15};
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(id);
  if (member == nullptr || !member->is_living()) {
    if (member == nullptr && node_.clock.now() - started_ < time_to_find_machines) return {};
    return {Kind::off, "it is off, and fetches its variables when it returns"};
  }
  const std::string instance(member->tag("inst"));
  const auto found = reports.find(id);
  if (found == reports.end()) return {.instance = instance};
  if (!found->second) return {Kind::busy, found->second.error().message(), instance};
  const VarReport& report = *found->second;
  const VarTable& table = table_.snapshot();
  const Kind kind = report.has_failed ? Kind::failed : report.is_busy ? Kind::busy : Kind::fine;
  return {std::cmp_equal(report.table_version, table.version) ? kind : Kind::busy,
          report.note,
          instance,
          report.may_read(table.changes.back().entries),
          report.extra_time,
          report.stops_first,
          report.is_about_service,
          report.proxy_failure};
}

void ClusterVars::advance(const VarReports& reports) {
  VarTable next = table_.snapshot();
  const VarChange& change = next.changes.back();
  const bool is_trying = change.phase == VarChange::Phase::trying;
  const bool sought_readers = rollout_.seeks_readers();
  if (is_trying && node_.peers.revocations().is_revoked(TokenOrigin::read(change.credential)))
    next.decide("the access of " + change.by + " was revoked");
  else if (!rollout_.advance(next, std::bind_front(&ClusterVars::progress_of, this, std::cref(reports)),
                             node_.clock.now()))
    return rollout_.seeks_readers() && !sought_readers ? drive() : void();
  // Before the save, so that neither a crash nor a full disk hides it. `notify` retries its own write.
  if (const std::string why = failure_in_step(change, is_trying); !why.empty())
    (void)node_.notifications->report(
        {fmt::format("var:{}:{}", change.id, change.entries.front().stamp),
         fmt::format("the change of {} by {} {}", change.title(), change.by, first_line(why)),
         {{"kind", "variable"}, {"change_id", change.id}, {"by", change.by}}});
  const auto edit = [&](VarTable& table) -> Result<void> {
    if (table.version != next.version)
      return fail(Errc::conflict, "another node of this machine has changed it");
    table = next;
    return {};
  };
  table_.commit_later(edit, [this, change](const Result<void>& saved) {
    stalled_ = saved ? "" : "a change of variables waits: " + saved.error().message();
    if (!saved) return;
    record_end(change);
    drive();
  });
}

void ClusterVars::record_end(const VarChange& change) const {
  if (change.phase != VarChange::Phase::ended) return;
  const std::string status(change.status());
  node_.log.info("Vars", "{}: {}{}{}", change.title(), status, change.error.empty() ? "" : "; ",
                 change.error);
  node_.audit.record_own("var.end", change.title(), status == "done" ? "ok" : status);
}

}  // namespace p2p
