#include "jobs/schedules/scheduler.hpp"

#include <algorithm>

#include "base/files/disk_wait.hpp"
#include "base/time/calendar_time.hpp"
#include "fleet/table_preview.hpp"
#include "jobs/cluster_files.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "jobs/schedules/cron.hpp"
#include "model/value_text.hpp"
#include "state/restore_mark.hpp"

namespace p2p {
namespace {

constexpr TableSpec schedule_table_spec{
    .format = {.name = "schedules", .prefix = "schedules\n", .max_bytes = std::size_t{4} << 20},
    .path = "/peer/schedules",
    .logger = "Jobs"};
constexpr std::string_view paused_by_restore = "a restore",
                           paused_by_recovery = "a recovery";  // no user has such a name
constexpr std::size_t max_run_reason = 400;                    // bytes

bool awaits_pause(const ScheduleTable& table, const std::string& mark) {
  return !mark.empty() && std::ranges::count(table.restores, mark) == 0;
}

bool is_job_of_schedule(const JobSummary& job, const std::string& name) {
  return job.is_automatic && job.by == "schedule:" + name;
}

std::string schedule_save_problem(const auto& saved) {
  return saved ? "" : "the schedules cannot be saved, so nothing starts: " + saved.error().message();
}

std::optional<std::string> text_unless_empty(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

/// Without the zone, the time is shown with the offset of UTC.
RecentRun describe_run(const ScheduleState& state, const ScheduledRun& run) {
  return {.due = Cron::parse("@daily", state.zone).value_or(Cron()).time_text(run.due),
          .result = run.result,
          .job = text_unless_empty(run.job),
          .reason = text_unless_empty(run.reason),
          .warning = text_unless_empty(run.warning)};
}

ScheduleState schedule_state_in(const ScheduleTable& table, const std::string& name) {
  return table.schedules.contains(name) ? table.schedules.at(name) : ScheduleState();
}

/// The result of the last run that has ended, while it is a problem.
std::optional<std::string> reported_failure(const ScheduleState& state) {
  const auto last = std::ranges::find_if_not(state.runs, &ScheduledRun::is_open);
  if (last == state.runs.end() || last->is_dismissed || last->result == "done" || last->result == "cancelled")
    return std::nullopt;
  return last->result;
}

/// What a pause or a resume changes.
Value pause_effects(const ScheduleStatus& status, const ScheduleState& state) {
  const auto or_null = [](const std::optional<std::string>& text) { return text ? Value(*text) : Value(); };
  return {{"paused", status.is_paused()},
          {"paused_by", or_null(status.paused_by)},
          {"next", status.next.empty() ? Value() : Value(status.next.front())},
          {"problem", or_null(status.problem)},
          {"reported_failure", or_null(reported_failure(state))}};
}

}  // namespace

Scheduler::Scheduler(JobsContext& node, const Jobs& jobs, JobSubmitter& submitter, List list)
    : node_(node),
      jobs_(jobs),
      submitter_(submitter),
      list_(std::move(list)),
      table_(node.peers, node.leadership, node.log, node.state, schedule_table_spec, schedules_file) {}

/// Names the restore or recovery that wants the schedules paused. A recovery writes it while the node runs.
std::string Scheduler::restore_mark() const {
  if (node_.leadership.is_networked() && node_.facts.role != "coordinator") return {};
  const Result<Secret> mark = node_.state.read(restore_mark_file);
  return mark ? std::string(mark->reveal()) : std::string();
}

std::int64_t Scheduler::now() const { return WallTime::clock::to_time_t(node_.clock.wall()); }

std::string Scheduler::writer() const {
  if (!node_.leadership.is_networked()) return "local mode";
  return node_.leadership.store().is_shared() ? "a majority" : node_.facts.node_id;
}

/// A node that has just started would take the machines for off.
bool Scheduler::knows_machines() const {
  constexpr std::chrono::seconds at_least{2}, at_most{35};  // a machine may take 30 seconds to dial again
  const auto uptime = node_.clock.now() - started_;
  if (uptime < at_least || uptime > at_most) return uptime > at_most;
  const ClusterViewPtr view = node_.peers.machines();
  return !view->is_joining && std::ranges::none_of(view->members(), &ClusterMember::is_missing);
}

// ---------------------------------------------------------------- due times

void Scheduler::tick() {
  if (node_.is_stopping) return;
  table_.tick();
  if (!node_.leadership.is_leader()) {
    if (!restore_mark().empty()) forget_restore();
    watches_.clear();
    return stalled_.clear();
  }
  advance(false);
}

void Scheduler::advance(bool is_disk_checked) {
  if (node_.is_stopping || !node_.leadership.is_leader()) return;
  if (table_.is_writing()) return;
  const Result<Schedules> schedules = list_();
  if (!schedules || !table_.read()) return;
  ScheduleTable next = table_.snapshot();
  pause_returned(next, *schedules);
  adopt(next, *schedules);
  const std::vector<RunKey> claimed = decide(next, *schedules);
  // A writer with a full disk notices it only after the majority has committed, and steps down. If that happened with the
  // claim, the run would be lost.
  if (!claimed.empty() && node_.leadership.store().is_shared() && !is_disk_checked)
    return save(ScheduleTable(table_.snapshot()), {}, [this] { advance(true); });
  next == table_.snapshot() ? stalled_.clear() : save(next, claimed);
}

/// Once this node has caught up with coordinators that have continued, its restore has taken nothing back.
void Scheduler::forget_restore() {
  const auto forget = [this] {
    mark_writes_.replace([&state = node_.state] { return state.write(restore_mark_file, ""); },
                         [](const Result<void>&) {});  // after a failure, the next tick tries again
  };
  const Leadership& leadership = node_.leadership;
  if (leadership.store().has_majority()) return forget();
  if (leadership.store().is_shared() || !leadership.is_standby()) return;
  node_.peers.request(
      schedule_table_spec.for_coordinators().notice_route(),
      {.node = leadership.coordinators().front(), .body = Value{{"version", 0}}, .purpose = "schedules"},
      [this, forget, alive = std::weak_ptr(alive_)](const Result<Value>& its) {
        if (!alive.expired() && its && unsigned_in((*its)["version"]) == table_.snapshot().version) forget();
      });
}

void Scheduler::changed() {
  const Result<Schedules> schedules = list_();
  if (!schedules || !table_.read()) return;
  ScheduleTable next = table_.snapshot();
  adopt(next, *schedules);
  if (next == table_.snapshot()) return;
  stalled_ = schedule_save_problem(table_.commit([&](ScheduleTable& table) {
    adopt(table, *schedules);
    return Result<void>();
  }));
}

/// A user's change is adopted at once. So a schedule that is new to a timer has returned with the standby's runbooks, and its
/// pause may not have arrived.
void Scheduler::pause_returned(ScheduleTable& table, const Schedules& schedules) const {
  if (node_.leadership.store().is_shared() || node_.leadership.other_coordinators().empty()) return;
  for (const auto& [name, spec] : schedules) {
    if (table.skipped(name) != nullptr) continue;
    if (ScheduleState& state = table.schedules[name];
        state.expression.empty() && read_generation(node_.state).value_or(0) > 0)
      state.paused_by = paused_by_restore;
  }
}

/// The claims of a removed schedule stay while there is room, since it may be set again.
void Scheduler::adopt(ScheduleTable& table, const Schedules& schedules) const {
  const std::string mark = restore_mark();
  const bool is_restored = awaits_pause(table, mark);
  const std::string_view cause =
      mark.starts_with(recovery_mark_prefix) ? paused_by_recovery : paused_by_restore;
  if (is_restored) table.restores.push_back(mark);
  for (const auto& [name, spec] : schedules) {
    if (is_restored) table.pause(name, cause);
    if (table.skipped(name) != nullptr) continue;
    ScheduleState& state = table.schedules[name];
    if (state.expression == spec.cron && state.zone == spec.zone) continue;
    if (spec.cron == no_times)
      for (ScheduledRun& run : state.runs) run.is_dismissed = true;
    if (spec.cron == no_times || state.expression == no_times) state.expression.clear();
    if (state.expression.empty()) state.writer = writer();
    state.change(spec.cron, spec.zone, now());
  }
  std::multimap<std::int64_t, std::string> removed;
  for (auto& [name, state] : table.schedules) {
    if (schedules.contains(name)) continue;
    state.expression = state.paused_by = "";
    std::erase_if(state.runs, [](const ScheduledRun& run) { return !run.is_open() && !run.needs_report(); });
    if (state.runs.empty()) removed.emplace(state.cursor, name);
  }
  for (; removed.size() > max_schedules; removed.erase(removed.begin()))
    table.schedules.erase(removed.begin()->second);
}

std::vector<Scheduler::RunKey> Scheduler::decide(ScheduleTable& table, const Schedules& schedules) {
  std::vector<RunKey> claimed;
  std::optional<JobSummaries> own_jobs;
  for (auto& [name, state] : table.schedules) {
    ScheduleState::Moment moment{.now = now(), .obstacle = "no coordinator could start it in time"};
    const Result<Cron> cron = Cron::parse(state.expression, state.zone);
    const bool is_due = cron && state.paused_by.empty() && state.next_due(*cron, state.cursor) <= moment.now;
    for (ScheduledRun& run : state.runs) {
      if (run.needs_report()) report(name, state, run);
      const bool may_have_returned = is_due && run.result == "unknown" && !moment.must_wait;
      if (!run.is_open() && !may_have_returned)
        watches_.erase({name, run.due});
      else if (!follow(name, state, run))
        moment.must_wait = true;
      else if (run.is_open())
        moment.running_job = run.job;
    }
    if (!cron || !state.paused_by.empty()) continue;
    moment.late = std::chrono::floor<std::chrono::seconds>(schedules.at(name).late).count();
    moment.is_doubtful =
        std::exchange(state.writer, writer()) != writer() && !node_.leadership.store().is_shared();
    if (is_due) {
      if (!own_jobs) own_jobs = jobs_.list();
      for (const JobSummary& job : *own_jobs)  // one that was given up may have returned with its coordinator
        if (job.is_running() && is_job_of_schedule(job, name) && !moment.must_wait)
          moment.running_job = job.id;
      if (moment.must_wait) moment.obstacle = "it was not known whether the previous run had ended";
      if (!knows_machines()) {
        moment.must_wait = true;
        moment.running_job.clear();  // it may have ended while this node was off
      }
      if (!stalled_.empty()) moment.obstacle = shortened(stalled_, max_run_reason);
    }
    if (state.advance(*cron, moment)) claimed.emplace_back(name, state.runs.front().due);
  }
  return claimed;
}

void Scheduler::save(const ScheduleTable& next, const std::vector<RunKey>& claimed, Job then) {
  const auto edit = [&](ScheduleTable& table) -> Result<void> {
    if (table.version != next.version)
      return fail(Errc::conflict, "another node of this machine has changed them");
    table = next;
    return {};
  };
  auto saved = [this, claimed, then = std::move(then),
                alive = std::weak_ptr(alive_)](const auto& result) mutable {
    if (alive.expired()) return;
    stalled_ = schedule_save_problem(result);
    for (const RunKey& key : claimed) result ? start(key) : void(watches_.erase(key));
    if (result) then();
  };
  for (const RunKey& key : claimed) watches_[key] = {.seen = node_.clock.now(), .is_submitting = true};
  const bool tells_standby = !claimed.empty() && !node_.leadership.store().is_shared();
  if (tells_standby) return table_.propose_later(edit, std::move(saved));
  table_.commit_later(edit, std::move(saved));
}

// ---------------------------------------------------------------- runs

void Scheduler::start(const RunKey& key) {
  const Schedules schedules = list_().value_or(Schedules());
  const auto watch = watches_.find(key);
  const bool was_held_up =
      watch != watches_.end() && node_.clock.now() - watch->second.seen > 2 * disk_stall_limit;
  if (was_held_up && schedules.contains(key.first) &&
      std::chrono::seconds(now() - key.second) > schedules.at(key.first).late) {
    watch->second = {.seen = node_.clock.now(), .error = "the coordinator could not save its start in time"};
    return;
  }
  submitter_.run_runbook(
      key.first, "schedule:" + key.first, {},
      [this, key, alive = std::weak_ptr(alive_)](const Result<Value>& job) {
        if (alive.expired()) return;
        std::string warning;
        for (const std::string& text :
             (job ? *job : job.error().detail())["warnings"].get<std::vector<std::string>>()) {
          node_.log.warn("Jobs", "the schedule of {}: {}", key.first, text);
          warning += (warning.empty() ? "" : "; ") + text;
        }
        watches_[key] = {.seen = node_.clock.now(),
                         .job = job ? text_in((*job)["job_id"]) : "",
                         .error = job ? "" : shortened(job.error().message(), max_run_reason),
                         .warning = shortened(warning, max_run_reason)};
      });
}

/// Updates a run whose end is not known. False while it is not known whether its job runs.
bool Scheduler::follow(const std::string& name, const ScheduleState& state, ScheduledRun& run) {
  constexpr std::chrono::seconds time_for_takeover{40}, time_for_response{5};
  constexpr std::int64_t max_seconds_to_submit = 60;
  Watch& watch = watches_.try_emplace({name, run.due}, Watch{node_.clock.now()}).first->second;
  const auto end = [&](const char* result, std::string reason) {
    run.result = result;
    run.reason = std::move(reason);
    return true;
  };
  if (watch.is_submitting) return false;
  if (run.warning.empty()) run.warning = watch.warning;
  if (!watch.error.empty()) return end("not_started", watch.error);
  if (run.job.empty()) run.job = watch.job;
  const auto take = [&](const JobSummary& job) {
    const std::string& id = job.id;
    const std::int64_t delay =
        WallTime::clock::to_time_t(read_rfc3339(job.started_at).value_or(WallTime())) - run.decided;
    if (run.job.empty() && is_job_of_schedule(job, name) && delay >= 0 && delay < max_seconds_to_submit &&
        std::ranges::count(state.runs, id, &ScheduledRun::job) == 0)
      run.job = id;  // its coordinator stopped before it had recorded the id
    if (id != run.job) return false;
    run.result = job.status;
    run.reason.clear();
    watch.seen = node_.clock.now();
    return true;
  };
  if (const JobRecord* const own = jobs_.record_of(run.job))  // its end may still be provisional
    return take(own->ended_at.empty() ? own->summary(false) : jobs_.summary_of(run.job));
  if (node_.clock.now() >= watch.ask_at) {
    watch.ask_at = Instant::max();
    ask_for_job({name, run.due}, run.job);
  }
  if ((watch.foreign && std::ranges::any_of(*watch.foreign, take)) ||
      (run.job.empty() && std::ranges::any_of(jobs_.list(), take)))
    return true;
  if (run.result == "unknown") return watch.foreign || node_.clock.now() - watch.seen > time_for_response;
  if (node_.clock.now() - watch.seen < time_for_takeover) return false;
  return end("unknown", (run.job.empty() ? "its coordinator was interrupted while starting it"
                                         : "no reachable coordinator has job " + run.job) +
                            "; `p2p_admin audit` shows whether it ran");
}

void Scheduler::ask_for_job(const RunKey& key, const std::string& job) {
  ask_keepers(node_.peers, node_.leadership, *automatic_caller("schedule:" + key.first),
              job.empty() ? "list_jobs" : "get_job", job.empty() ? Value::object() : Value{{"job", job}},
              [this, key, alive = std::weak_ptr(alive_)](const Result<KeeperResponses>& found) {
                if (alive.expired() || !watches_.contains(key)) return;
                watches_[key].ask_at = node_.clock.now() + std::chrono::seconds(2);
                JobSummaries& jobs = watches_[key].foreign.emplace();
                if (!found) return;
                for (const Value& result : found->results)
                  for (const Value& each : result.is_array() ? result.as_array() : Array(1, result))
                    if (JobSummary seen = readable_part<JobSummary>(each);
                        is_job_of_schedule(seen, key.first))
                      jobs.push_back(std::move(seen));
              });
}

void Scheduler::report(const std::string& name, const ScheduleState& state, ScheduledRun& run) const {
  const RecentRun shown = describe_run(state, run);
  const Value details = to_response(shown).set("runbook", name);
  const std::string what = run.result == "unknown"       ? "has an unknown outcome"
                           : run.result == "not_started" ? "could not start"
                                                         : "was " + run.result;
  const FailedWork work{fmt::format("schedule:{}:{}:{}", name, run.due, run.result),
                        fmt::format("the run of {} due at {} {}: {}", name, shown.due, what, run.reason),
                        details};
  run.is_reported = node_.notifications->report(work).has_value();
  if (run.is_reported) node_.log.warn("Jobs", "{}", work.text);
}

// ---------------------------------------------------------------- requests of users

void Scheduler::set_paused(const std::string& name, bool is_paused, const std::string& user,
                           const Preview& preview, Done done) {
  const Result<Schedules> schedules = list_();
  if (!schedules) return done(fail(schedules.error()));
  if (!schedules->contains(name))
    return done(
        fail(Errc::not_found, "no runbook named " + shortened(name, 64) + " has a schedule or a grant"));
  const auto edit = [&](ScheduleTable& table) {
    remove_skipped(table, "schedule " + name);
    adopt(table, *schedules);
    ScheduleState& state = table.schedules[name];
    table.written.push_back("schedule " + name);
    for (ScheduledRun& run : state.runs) run.is_dismissed = !run.is_open();
    if (!std::exchange(state.paused_by, is_paused ? user : "").empty()) {
      state.pass_over(now());
      state.writer = writer();
    }
    return Result<void>();
  };
  if (preview) {
    const Result<ScheduleTable> next = preview_edit(table_, schedule_table_spec, edit);
    if (!next) return done(fail(next.error()));
    const auto effects = [&](const ScheduleTable& table) {
      return pause_effects(status_of(table, name, schedules->at(name)), schedule_state_in(table, name));
    };
    preview->compare("runbook " + name, effects(table_.snapshot()), effects(*next));
    return done(status_of(*next, name, schedules->at(name)));
  }
  table_.propose(edit, [this, name, spec = schedules->at(name),
                        done = std::move(done)](const Result<Confirmations>& copies) mutable {
    if (!copies) return done(fail(copies.error()));
    ScheduleStatus status = describe(name, spec);
    status.is_changed = true;
    status.copies = *copies;
    done(status);
  });
}

Result<std::string> Scheduler::paused_by(const std::string& name) {
  if (const auto readable = table_.read(); !readable) return fail(readable.error());
  const ScheduleState state = schedule_state_in(table_.snapshot(), name);
  if (state.expression.empty())
    return fail(Errc::unavailable, "the state of the runbook is unreadable, or has not been saved yet");
  if (state.paused_by.empty() && node_.leadership.check_may_write() &&
      awaits_pause(table_.snapshot(), restore_mark()))
    return std::string(paused_by_restore);
  return state.paused_by;
}

ScheduleStatus Scheduler::describe(const std::string& name, const ScheduleSpec& spec) {
  const auto readable = table_.read();
  if (node_.leadership.is_leader() && awaits_pause(table_.snapshot(), restore_mark())) changed();
  ScheduleStatus status = status_of(table_.snapshot(), name, spec);
  if (!readable) status.problem = readable.error().message();
  return status;
}

ScheduleStatus Scheduler::status_of(const ScheduleTable& table, const std::string& name,
                                    const ScheduleSpec& spec) const {
  const ScheduleState state = schedule_state_in(table, name);
  const Result<Cron> cron = Cron::parse(spec.cron, spec.zone);
  const bool runs = cron && state.paused_by.empty() && table.skipped(name) == nullptr;
  const std::string problem = stalled_.empty() ? problem_of(table, name, spec) : stalled_;
  ScheduleStatus status{spec, text_unless_empty(state.paused_by), text_unless_empty(problem)};
  if (spec.cron == no_times) status.spec.cron.clear();
  for (std::int64_t at = now(); runs && status.next.size() < 3;)
    status.next.push_back(cron->time_text(at = state.next_due(*cron, at)));
  for (const ScheduledRun& run : state.runs) status.recent.push_back(describe_run(state, run));
  return status;
}

std::string Scheduler::problem_of(const ScheduleTable& table, const std::string& name,
                                  const ScheduleSpec& spec) const {
  const Result<Cron> cron = Cron::parse(spec.cron, spec.zone);
  const bool is_unusable = !cron && spec.cron != no_times;
  if (is_unusable && !Cron::parse(spec.cron))
    return "this release cannot read its expression; upgrade this node";
  if (is_unusable)
    return "this node cannot run it without the time zone " + spec.zone + "; install or update tzdata";
  if (const KeptValue* const row = table.skipped(name))
    return fmt::format(
        "this release cannot read its state ({}), so it does not run; upgrade this node, or reset it with "
        "`p2p_admin runbook resume {}`",
        row->reason, name);
  const ScheduleState state = schedule_state_in(table, name);
  if (state.paused_by == paused_by_restore || state.paused_by == paused_by_recovery)
    return "paused by " + state.paused_by + "; check the runbook, and then run `p2p_admin runbook resume " +
           name + '`';
  if (!cron) return {};
  const std::int64_t from = std::max(now(), state.cursor), due = state.next_due(*cron, from);
  if (!state.paused_by.empty() || due == cron->next(from)) return {};
  return "the clock was set back, and no due time runs twice; it resumes at " + cron->time_text(due);
}

std::vector<FeatureProblem> Scheduler::problems() const {
  std::vector<FeatureProblem> all = table_.problems("schedule");
  // `problem_of` reports these, with the remedy that a schedule needs.
  std::erase_if(all, [](const FeatureProblem& each) { return each.id.is(ProblemCode::row_skipped); });
  if (!stalled_.empty()) all.push_back(make_problem(ProblemCode::schedules_not_saved, {stalled_}));
  for (const auto& [name, spec] : list_().value_or(Schedules()))
    if (const std::string text = problem_of(table_.snapshot(), name, spec); !text.empty())
      all.push_back(make_problem(
          spec.cron == no_times ? ProblemCode::grant_paused : ProblemCode::schedule_blocked, {name, text}));
  if (!node_.leadership.is_leader()) return all;
  for (const auto& [name, state] : table_.snapshot().schedules)
    if (const auto result = reported_failure(state))
      all.push_back(make_problem(ProblemCode::scheduled_run_failed, {name, *result}));
  return all;
}

}  // namespace p2p
