#include "jobs/runbooks/runbooks.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "bridge/selector_checks.hpp"
#include "jobs/cluster_files.hpp"
#include "jobs/schedules/cron.hpp"
#include "model/previous_release.hpp"
#include "model/value_text.hpp"
#include "service_layer/lists/selection.hpp"

namespace p2p {
namespace {

constexpr TableSpec runbook_table_spec{
    .format = {.name = "runbooks", .prefix = "runbooks\n", .max_bytes = 3 * RunbookTable::max_export},
    .path = "/peer/runbooks",
    .logger = "Jobs"};

}  // namespace

Runbooks::Runbooks(JobsContext& node, const Jobs& jobs, JobSubmitter& submitter)
    : node_(node),
      table_(node.peers, node.leadership, node.log, node.state, runbook_table_spec, runbooks_file),
      scheduler_(node, jobs, submitter, std::bind_front(&Runbooks::schedules, this)) {}

void Runbooks::tick() {
  if (node_.is_stopping) return;
  table_.tick();
  scheduler_.tick();
}

std::vector<FeatureProblem> Runbooks::problems() const {
  std::vector<FeatureProblem> all = scheduler_.problems();
  append_problems(all, table_.problems("runbook"));
  for (const StoredRunbook* row : table_.snapshot().all())
    if (row->accepts_outages_by_inheritance())
      all.push_back(make_problem(ProblemCode::runbook_accepts_outage, {row->name()}));
  return all;
}

Result<const StoredRunbook*> Runbooks::find(const std::string& name) {
  if (auto readable = table(); !readable) return fail(readable.error());
  if (const StoredRunbook* const row = table_.snapshot().find(name)) return row;
  return fail(Errc::not_found, "no runbook " + name.substr(0, 64), Value{{"hint", "p2p_admin runbook ls"}});
}

bool Runbooks::is_granted(const std::string& name, const std::string& folder) const {
  const StoredRunbook* const row = table_.snapshot().find(name);
  return row != nullptr && row->definition.is_granted_to(folder);
}

Result<JobSpec> Runbooks::expand(const JobSpec& request) {
  const std::string& name = request.runbook.name;
  const Result<const StoredRunbook*> runbook = find(name);
  // For a retry, not_found would mean that another coordinator keeps the job.
  if (!runbook && runbook.error().code() == Errc::not_found && !request.retry_of.empty())
    return runbook_error(name, {Errc::conflict, "it has been removed, so the job cannot be retried"});
  if (!runbook) return fail(runbook.error());
  if (const std::string& seen = request.runbook.revision; !seen.empty() && seen != (*runbook)->revision())
    return fail(Errc::conflict,
                "runbook " + name + ": " + (*runbook)->updated_by +
                    " has changed it meanwhile, so nothing was started; check its definition, and try again",
                Value{{"reason", "changed"}});
  Result<JobSpec> spec = (*runbook)->definition.expand(request, (*runbook)->is_inherited());
  return spec ? spec : runbook_error(name, spec.error());
}

Result<Scheduler::Schedules> Runbooks::schedules() {
  if (auto readable = table(); !readable) return fail(readable.error());
  Scheduler::Schedules all;
  for (const StoredRunbook* row : table_.snapshot().all())
    if (const auto& schedule = row->definition.schedule)
      all.emplace(row->name(), *schedule);
    else if (row->definition.services)
      all.emplace(row->name(), ScheduleSpec{Scheduler::no_times});
  return all;
}

std::vector<std::string> Runbooks::schedules_of(const std::string& user) const {
  std::vector<std::string> names;
  for (const StoredRunbook* row : table_.snapshot().all())
    if (row->definition.schedule && is_actor(row->updated_by, user)) names.push_back(row->name());
  return names;
}

std::vector<LeftBehind> Runbooks::left_by(const std::string& user) const {
  std::vector<LeftBehind> all;
  for (const StoredRunbook* row : table_.snapshot().all()) {
    if (!is_actor(row->updated_by, user)) continue;
    const std::vector<std::string> services = row->definition.grantees();
    all.push_back({row->definition.schedule ? "schedule" : "runbook",
                   row->name() + (services.empty() ? "" : ", granted to " + names_text(services, all_names)),
                   "p2p_admin runbook rm " + row->name()});
  }
  return all;
}

// ---------------------------------------------------------------- changes

void Runbooks::change(RunbookChange change, CallerPtr by, Done done) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return done(fail(writes.error()));
  for (auto& [name, runbook] : change.set)
    if (runbook.schedule) runbook.schedule->zone = Cron::zone_spelling(runbook.schedule->zone);
  std::vector<Runbook> by_facts;
  for (const auto& [name, runbook] : std::as_const(change.set))
    if (!runbook.job["select"]["where"].is_null()) by_facts.push_back(runbook);
  check_conditions(
      std::move(by_facts), by,
      [this, change = std::move(change), by, done = std::move(done)](const Result<void>& valid) mutable {
        valid ? commit(change, by->subject, std::move(done)) : done(fail(valid.error()));
      });
}

void Runbooks::check_conditions(std::vector<Runbook> left, CallerPtr by,
                                std::move_only_function<void(Result<void>)> done) {
  if (left.empty()) return done({});
  const Value select = std::as_const(left).back().job["select"];
  const StoredRunbook* const old = table_.snapshot().find(left.back().name);
  const bool is_stored = old != nullptr && old->definition.job["select"]["where"] == select["where"];
  resolve_selection(node_.api, node_.view, *by, select,
                    is_stored ? ConditionSource::stored : ConditionSource::request,
                    [this, left = std::move(left), by,
                     done = std::move(done)](const Result<ResolvedSelection>& found) mutable {
                      if (!found) return done(runbook_error(left.back().name, found.error()));
                      left.pop_back();
                      check_conditions(std::move(left), by, std::move(done));
                    });
}

/// As the writer, the previous release would not run a runbook that has `accept`.
Result<void> Runbooks::check_acceptances(const RunbookChange& change, const RunbookOutcome& outcome) const {
  const ClusterViewPtr view = node_.peers.machines();
  const std::vector<std::string> others = node_.leadership.other_coordinators();
  const auto older = std::ranges::find_if(others, [&view](const std::string& id) {
    const ClusterMember* const other = view->find(id);
    return other != nullptr && is_previous_release(other->level());
  });
  if (older == others.end()) return {};
  for (const auto* names : {&outcome.added, &outcome.changed})
    for (const std::string& name : *names)
      if (!change.set.at(name).job["accept"].is_null())
        return runbook_error(
            name, {Errc::conflict,
                   "the coordinator " + *older +
                       " runs an earlier release, which cannot read accept (--accept); upgrade it"});
  return {};
}

/// A stored selection keeps its meaning, so that an export can always be applied.
Result<void> Runbooks::check_selections(const RunbookChange& change) const {
  const NodeRows rows = node_.view.known_nodes();
  for (const auto& [name, runbook] : change.set) {
    const StoredRunbook* const old = table_.snapshot().find(name);
    const Value stored = old == nullptr ? Value() : old->definition.job["select"];
    if (old != nullptr && !stored.is_null() && stored == runbook.job["select"]) continue;
    if (old != nullptr && old->definition.job == runbook.job) continue;
    Result<void> valid = check_select_member(runbook.job);
    if (valid) valid = check_exclusions(exclusions_of(runbook.job["select"]), rows, exclusions_of(stored));
    if (!valid) return runbook_error(name, valid.error());
  }
  return {};
}

Result<RunbookOutcome> Runbooks::plan(const RunbookChange& change) {
  if (auto readable = table(); !readable) return fail(readable.error());
  if (auto same = change.check_unchanged(table_.snapshot()); !same) return fail(same.error());
  if (auto known = find(change.remove); !known && !change.remove.empty()) return fail(known.error());
  if (auto clear = check_selections(change); !clear) return fail(clear.error());
  std::map<std::string, std::vector<std::string>> next;
  for (const auto& entry : change.set)
    if (const auto& schedule = entry.second.schedule) {
      const auto times = schedule->next_times(node_.clock.wall());
      if (!times) return runbook_error(entry.first, times.error());
      next.emplace(entry.first, *times);
    }
  RunbookTable trial = table_.snapshot();
  Result<RunbookOutcome> outcome = change.apply(trial, {}, {});
  if (!outcome) return outcome;
  if (auto known = check_acceptances(change, *outcome); !known) return fail(known.error());
  review(trial, *outcome);
  compare(trial, *outcome, !change.preview, change.preview ? *change.preview : outcome->recorded);
  for (const auto& [name, runbook] : change.set)
    if (runbook.schedule) outcome->when.emplace(name, runbook.schedule->in_words());
  outcome->next = std::move(next);
  outcome->is_dry_run = change.is_dry_run;
  return outcome;
}

void Runbooks::commit(const RunbookChange& change, const std::string& user, Done done) {
  Result<RunbookOutcome> outcome = plan(change);
  if (!outcome || change.is_dry_run) return done(outcome);
  table_.propose(
      [&](RunbookTable& next) {
        const Result<RunbookOutcome> applied = change.apply(next, user, node_.clock.wall());
        return applied ? Result<void>() : fail(applied.error());
      },
      [result = *outcome, done = std::move(done)](const Result<Confirmations>& others) mutable {
        if (!others) return done(fail(others.error()));
        result.copies = *others;
        done(result);
      });
  scheduler_.changed();
}

}  // namespace p2p
