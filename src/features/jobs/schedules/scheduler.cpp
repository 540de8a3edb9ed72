#include "jobs/schedules/scheduler.hpp"

#include <algorithm>

#include "jobs/job_keepers.hpp"
#include "jobs/job_output_rows.hpp"
#include "jobs/schedules/cron.hpp"
#include "model/value_text.hpp"
#include "state/restore_mark.hpp"

namespace p2p {
namespace {

constexpr TableSpec schedule_table_spec{
    .format = {.name = "schedules", .prefix = "schedules\n", .max_bytes = std::size_t{4} << 20},
    .path = "/peer/schedules",
    .tag = {},
    .logger = "Jobs",
    .is_for_coordinators = true};
constexpr std::string_view paused_by_restore = "a restore";  // no user has such a name
constexpr std::size_t max_run_reason = 400;                  // bytes

Caller schedule_caller(const std::string& name) {
  Caller caller;
  caller.subject = "schedule:" + name;
  caller.role = Role::admin;
  caller.expires = WallTime::max();
  return caller;
}

/// Without the zone, the time is shown with the offset of UTC.
Value describe_run(const ScheduleState& state, const ScheduledRun& run) {
  return {{"due", Cron::parse("@daily", state.zone).value_or(Cron()).time_text(run.due)},
          {"result", run.result},
          {"job_id", run.job.empty() ? Value() : Value(run.job)},
          {"reason", run.reason.empty() ? Value() : Value(run.reason)}};
}

}  // namespace

Scheduler::Scheduler(NodeContext& node, const Jobs& jobs, Hooks hooks)
    : node_(node),
      jobs_(jobs),
      hooks_(std::move(hooks)),
      table_(node.peers, node.leadership, node.log, node.state, schedule_table_spec, "schedules") {
  if (const Result<Secret> mark = node.state.read(restore_mark_file)) restore_ = mark->reveal();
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
    // The other coordinators have continued, so the restore of this one has taken nothing back.
    if (!restore_.empty() && node_.leadership.store().has_majority() &&
        node_.state.write(restore_mark_file, ""))
      restore_.clear();
    watches_.clear();
    return stalled_.clear();
  }
  const Result<Schedules> schedules = hooks_.list();
  if (!schedules || !table_.read()) return;
  ScheduleTable next = table_.snapshot();
  adopt(next, *schedules);
  const std::vector<RunKey> claimed = decide(next, *schedules);
  next == table_.snapshot() ? stalled_.clear() : save(next, claimed);
}

void Scheduler::changed() {
  const Result<Schedules> schedules = hooks_.list();
  if (!schedules || !table_.read()) return;
  ScheduleTable next = table_.snapshot();
  adopt(next, *schedules);
  if (next != table_.snapshot()) save(next, {});
}

/// The claims of a removed schedule stay while there is room, since it may be set again.
void Scheduler::adopt(ScheduleTable& table, const Schedules& schedules) const {
  const bool is_restored = !restore_.empty() && std::ranges::count(table.restores, restore_) == 0;
  if (is_restored) table.restores.push_back(restore_);
  for (const auto& [name, spec] : schedules) {
    ScheduleState& state = table.schedules[name];
    if (is_restored && state.paused_by.empty()) state.paused_by = paused_by_restore;
    if (state.expression == spec.cron && state.zone == spec.zone) continue;
    const Result<Cron> old = Cron::parse(state.expression, state.zone);
    state.cursor =
        old ? std::min(now(), state.next_due(*old, state.cursor) - 1) : now();  // a run may be waiting
    if (!old) state.writer = writer();
    state.expression = spec.cron;
    state.zone = spec.zone;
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
  std::optional<Array> own_jobs;
  for (auto& [name, state] : table.schedules) {
    ScheduleState::Moment moment{.now = now(), .obstacle = "no coordinator could start it in time"};
    for (ScheduledRun& run : state.runs) {
      if (run.needs_report()) report(name, state, run);
      if (!run.is_open())
        watches_.erase({name, run.due});
      else if (!follow(name, state, run))
        moment.must_wait = true;
      else if (run.is_open())
        moment.running_job = run.job;
    }
    const Result<Cron> cron = Cron::parse(state.expression, state.zone);
    if (!cron || !state.paused_by.empty()) continue;
    moment.late = std::chrono::floor<std::chrono::seconds>(schedules.at(name).late).count();
    moment.is_doubtful =
        std::exchange(state.writer, writer()) != writer() && !node_.leadership.store().is_shared();
    if (state.next_due(*cron, state.cursor) <= moment.now) {
      if (!own_jobs) own_jobs = jobs_.list();
      for (const Value& job : *own_jobs)  // one that was given up may have returned with its coordinator
        if (job["status"] == Value("running") && text_in(job["by"]) == schedule_caller(name).subject &&
            !moment.must_wait)
          moment.running_job = text_in(job["job_id"]);
      if (moment.must_wait) moment.obstacle = "it was not known whether the previous run had ended";
      if (!knows_machines()) {
        moment.must_wait = true;
        moment.running_job.clear();  // it may have ended while this node was off
      }
      if (!stalled_.empty()) moment.obstacle = shortened(stalled_, max_run_reason);
    }
    if (state.advance(*cron, moment)) claimed.emplace_back(name, state.runs.front().due);
  }
  if (watches_.empty()) foreign_jobs_.clear();
  return claimed;
}

void Scheduler::save(const ScheduleTable& next, const std::vector<RunKey>& claimed) {
  const auto edit = [&](ScheduleTable& table) -> Result<void> {
    if (table.version != next.version)
      return fail(Errc::conflict, "another node of this machine has changed them");
    table = next;
    return {};
  };
  const auto saved = [this, claimed, alive = std::weak_ptr(alive_)](const auto& result) {
    if (alive.expired()) return;
    stalled_ = result ? "" : "the schedules cannot be saved, so nothing starts: " + result.error().message();
    for (const RunKey& key : claimed) result ? start(key) : void(watches_.erase(key));
  };
  for (const RunKey& key : claimed) watches_[key] = {.seen = node_.clock.now(), .is_submitting = true};
  const bool tells_standby =
      !claimed.empty() && !node_.leadership.store().is_shared() && table_.problem().empty();
  tells_standby ? table_.propose(edit, saved) : saved(table_.commit(edit));
}

// ---------------------------------------------------------------- runs

void Scheduler::start(const RunKey& key) {
  hooks_.start(key.first, std::make_shared<const Caller>(schedule_caller(key.first)),
               [this, key, alive = std::weak_ptr(alive_)](const Result<Value>& job) {
                 if (alive.expired()) return;
                 watches_[key] = {.seen = node_.clock.now(),
                                  .job = job ? text_in((*job)["job_id"]) : "",
                                  .error = job ? "" : shortened(job.error().message(), max_run_reason)};
               });
}

/// Updates a run that has not ended. False while it is not known whether its job runs.
bool Scheduler::follow(const std::string& name, const ScheduleState& state, ScheduledRun& run) {
  constexpr std::chrono::seconds time_for_takeover{40};
  constexpr std::int64_t max_seconds_to_submit = 60;
  Watch& watch = watches_.try_emplace({name, run.due}, Watch{node_.clock.now()}).first->second;
  const auto end = [&](const char* result, std::string reason) {
    run.result = result;
    run.reason = std::move(reason);
    return true;
  };
  if (watch.is_submitting) return false;
  if (!watch.error.empty()) return end("not_started", watch.error);
  if (run.job.empty()) run.job = watch.job;
  const auto take = [&](const Value& job) {
    const std::string id = text_in(job["job_id"]);
    const std::int64_t delay =
        WallTime::clock::to_time_t(parse_wall_time(text_in(job["started_at"])).value_or(WallTime())) -
        run.decided;
    if (run.job.empty() && text_in(job["by"]) == schedule_caller(name).subject && delay >= 0 &&
        delay < max_seconds_to_submit && std::ranges::count(state.runs, id, &ScheduledRun::job) == 0)
      run.job = id;  // its coordinator stopped before it had recorded the id
    if (id != run.job) return false;
    run.result = text_in(job["status"]);
    watch.seen = node_.clock.now();
    return true;
  };
  if (const JobRecord* const own = jobs_.record_of(run.job)) return take(own->to_value(false));
  ask_for_jobs(name);
  if (std::ranges::any_of(foreign_jobs_, take) ||
      (run.job.empty() && std::ranges::any_of(jobs_.list(), take)))
    return true;
  if (node_.clock.now() - watch.seen < time_for_takeover) return false;
  return end("unknown", (run.job.empty() ? "its coordinator was interrupted while starting it"
                                         : "no reachable coordinator has job " + run.job) +
                            "; `p2p_admin audit` shows whether it ran");
}

void Scheduler::ask_for_jobs(const std::string& name) {
  if (node_.clock.now() < ask_at_) return;
  ask_at_ = Instant::max();
  ask_keepers(node_.peers, node_.leadership, schedule_caller(name), "list_jobs", Value::object(),
              [this, alive = std::weak_ptr(alive_)](Result<KeeperResponses> found) {
                if (alive.expired()) return;
                ask_at_ = node_.clock.now() + std::chrono::seconds(2);
                foreign_jobs_.clear();
                if (!found) return;
                for (Value& list : found->results)
                  if (list.is_array())
                    std::ranges::move(list.make_array(), std::back_inserter(foreign_jobs_));
              });
}

void Scheduler::report(const std::string& name, const ScheduleState& state, ScheduledRun& run) const {
  const Value details = describe_run(state, run).set("runbook", name);
  const std::string what = run.result == "unknown"       ? "has an unknown outcome"
                           : run.result == "not_started" ? "could not start"
                                                         : "was " + run.result;
  const FailedWork work{
      fmt::format("schedule:{}:{}:{}", name, run.due, run.result),
      fmt::format("the run of {} due at {} {}: {}", name, text_in(details["due"]), what, run.reason),
      details};
  run.is_reported = !node_.report_failure || node_.report_failure(work);
  if (run.is_reported) node_.log.warn("Jobs", "{}", work.text);
}

// ---------------------------------------------------------------- requests of users

void Scheduler::set_paused(const std::string& name, bool is_paused, const std::string& user, NodeDone done) {
  const Result<Schedules> schedules = hooks_.list();
  if (!schedules) return done(fail(schedules.error()));
  if (!schedules->contains(name))
    return done(fail(Errc::not_found, "no runbook named " + shortened(name, 64) + " has a schedule"));
  const auto edit = [&](ScheduleTable& table) {
    adopt(table, *schedules);
    ScheduleState& state = table.schedules[name];
    if (!std::exchange(state.paused_by, is_paused ? user : "").empty()) {
      state.pass_over(now());
      state.writer = writer();
    }
    return Result<void>();
  };
  table_.propose(edit, [this, name, spec = schedules->at(name),
                        done = std::move(done)](const Result<Confirmations>& copies) mutable {
    if (!copies) return done(fail(copies.error()));
    Value page = describe(name, spec);
    if (!copies->unreachable.empty() && !node_.leadership.store().is_shared())
      page.set("warnings", Value::array({"the standby " + names_text(copies->unreachable) +
                                         " does not have this change yet"}));
    done(std::move(page));
  });
}

ScheduleState Scheduler::state_of(const std::string& name) const {
  const auto& all = table_.snapshot().schedules;
  return all.contains(name) ? all.at(name) : ScheduleState();
}

Value Scheduler::describe(const std::string& name, const ScheduleSpec& spec) {
  const auto readable = table_.read();
  const ScheduleState state = state_of(name);
  const Result<Cron> cron = Cron::parse(spec.cron, spec.zone);
  const bool is_paused = !state.paused_by.empty();
  const std::string problem = !readable          ? readable.error().message()
                              : stalled_.empty() ? problem_of(name, spec)
                                                 : stalled_;
  Array next, recent;
  for (std::int64_t at = now(); cron && !is_paused && next.size() < 3;)
    next.emplace_back(cron->time_text(at = state.next_due(*cron, at)));
  for (const ScheduledRun& run : state.runs) recent.push_back(describe_run(state, run));
  return spec.write()
      .set("paused", is_paused)
      .set("paused_by", is_paused ? Value(state.paused_by) : Value())
      .set("problem", problem.empty() ? Value() : Value(problem))
      .set("next", std::move(next))
      .set("recent", std::move(recent));
}

std::string Scheduler::problem_of(const std::string& name, const ScheduleSpec& spec) const {
  const Result<Cron> cron = Cron::parse(spec.cron, spec.zone);
  if (!cron)
    return "this node cannot run it without the time zone " + spec.zone + "; install or update tzdata";
  const ScheduleState state = state_of(name);
  if (state.paused_by == paused_by_restore)
    return "paused by a restore; check the runbook, and then run `p2p_admin runbook resume " + name + '`';
  const std::int64_t from = std::max(now(), state.cursor), due = state.next_due(*cron, from);
  if (!state.paused_by.empty() || due == cron->next(from)) return {};
  return "the clock was set back, and no due time runs twice; it resumes at " + cron->time_text(due);
}

std::vector<FeatureProblem> Scheduler::problems() const {
  std::vector<FeatureProblem> all;
  if (std::string text = stalled_.empty() ? table_.problem() : stalled_; !text.empty())
    all.push_back({"schedule", std::move(text)});
  for (const auto& [name, spec] : hooks_.list().value_or(Schedules()))
    if (const std::string text = problem_of(name, spec); !text.empty())
      all.push_back({"schedule", fmt::format("the schedule of {}: {}", name, text)});
  return all;
}

}  // namespace p2p
