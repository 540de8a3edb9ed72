#include "jobs/jobs.hpp"

#include <algorithm>
#include <ranges>

#include "base/json/json.hpp"
#include "jobs/kinds/pipefail.hpp"
#include "jobs/output/job_reading.hpp"
#include "jobs/running/job_failure.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

constexpr std::string_view id_digits = "0123456789abcdefghjkmnpqrstvwxyz";
constexpr std::size_t id_length = 6;
constexpr std::chrono::seconds max_age_of_nodes{1};

CallerPtr caller_behind(const Context& call) {
  return static_cast<const CallRecord*>(call.owner)->identity();
}

Error not_started(const Error& why) {
  return {Errc::unavailable,
          "the job was not started on any node, because it cannot be saved: " + why.message(),
          Value{{"sent", false}}};
}

/// Counts ended jobs against their limits, the newest first.
class KeptJobs {
 public:
  /// Returns the job's place in its quota, and whether it is within the limits.
  std::pair<std::size_t, bool> add(const JobRun& run) {
    const bool is_automatic = run.job().is_automatic();
    const std::uint64_t size = run.feed()->log->bytes();
    auto& [count, bytes, machines] =
        used_[is_automatic ? run.job().by.subject : std::string(run.traits().quota)];
    const bool is_newest = ++count == 1;
    bytes += size;
    machines += run.job().nodes.size();
    if (!is_automatic)
      return {count, is_newest || (count <= Jobs::max_kept && bytes <= Jobs::max_kept_bytes &&
                                   machines <= Jobs::max_kept_machines)};
    if (!is_newest && (count > Jobs::max_kept_per_schedule || bytes > Jobs::max_bytes_per_schedule))
      return {count, false};
    automatic_bytes_ += size;
    return {count, ++automatic_ <= Jobs::max_kept_automatic &&
                       (is_newest || automatic_bytes_ <= Jobs::max_automatic_bytes)};
  }

 private:
  std::map<std::string, std::tuple<std::size_t, std::uint64_t, std::size_t>> used_;
  std::uint64_t automatic_ = 0, automatic_bytes_ = 0;
};

}  // namespace

Error no_such_job(const std::string& job) {
  return {Errc::not_found, "no job " + job.substr(0, 300), Value{{"hint", "p2p_admin jobs"}}};
}

Jobs::Jobs(Parts parts, std::string node_id, std::string folder)
    : parts_(std::move(parts)),
      node_id_(std::move(node_id)),
      folder_(std::move(folder)),
      files_(JobFiles::open(parts_.state, folder_)),
      calls_{parts_.loop,
             parts_.peers,
             [this](const std::string& node) { return machines()[node].is_up; },
             [this](const std::string& node) { return machines()[node].protocol_level; },
             [this](const std::string& node) { return machines()[node].dials_out; },
             parts_.resolve_var} {
  if (parts_.leadership != nullptr)
    shared_.emplace(
        parts_.peers, *parts_.leadership,
        SharedJobs::Hooks{std::bind_front(&Jobs::record_of, this), std::bind_front(&Jobs::adopt, this),
                          std::bind_front(&Jobs::drop, this)});
  if (parts_.leadership != nullptr)
    handover_.emplace(parts_.peers, *parts_.leadership, parts_.log, parts_.state.path() / folder_,
                      [this](const std::string& job, std::string_view rows) -> Result<void> {
                        if (!has(job) || run_of(job).job().takeovers == 0) return fail(no_such_job(job));
                        return run_of(job).recover_output(rows);
                      });
  if (!files_) {
    parts_.log.error("Jobs",
                     "jobs cannot be stored: {}; new jobs are refused until this is fixed; check that the "
                     "state directory is writable and has free space",
                     files_.error().message());
    return;
  }
  for (JobFiles::Loaded& loaded : files_->load(parts_.log)) add(std::move(loaded.job), std::move(loaded.log));
}

Jobs::~Jobs() = default;

JobRun& Jobs::add(JobRecord job, std::shared_ptr<JobLog> log) {
  JobRun::Hooks hooks;
  hooks.on_ended = [this](const JobRecord& ended) {
    if (parts_.record_end) parts_.record_end(ended);
    later([this, id = ended.id] {
      if (end_listeners_.contains(id) && has(id)) tell_end(id, run_of(id).summary(true));
      remove_old();
    });
  };
  hooks.on_write_error = [this, id = job.id](const Error& error) {
    parts_.log.error("Jobs", "job {} cannot be saved: {}", id, error.message());
  };
  hooks.on_revoked = [this](const JobRecord& revoked) {
    parts_.log.warn("Jobs", "job {} is cancelled: the access of user {}, who started it, was revoked",
                    revoked.id, revoked.by.subject);
  };
  // In local mode there is no inventory, and gossip forgets a node that is off.
  hooks.is_forgotten = [this](const std::string& node) {
    return parts_.leadership != nullptr && parts_.leadership->is_networked() && !machines()[node].is_up &&
           !machines()[node].is_expected;
  };
  hooks.check_rights = std::bind_front(&Jobs::check_rights, this);
  hooks.machines = std::bind_front(&Jobs::machines, this);
  hooks.restarting = std::bind_front(&Jobs::restarting, this);
  hooks.maintenance = parts_.maintenance;
  hooks.shared = shared_ ? &*shared_ : nullptr;
  return runs_.emplace_front(calls_, *files_, std::move(job), std::move(log), std::move(hooks));
}

void Jobs::later(std::function<void()> action) {
  parts_.loop.post([alive = std::weak_ptr(alive_), action = std::move(action)] {
    if (!alive.expired()) action();
  });
}

void Jobs::resume() {
  if (is_stopping_) return;
  for (JobRun& run : runs_) {
    if (run.is_running()) parts_.log.info("Jobs", "resuming job {}", run.job().id);
    run.resume();
  }
}

Result<void> Jobs::check_grant(const JobRecord& job) const {
  const std::string folder = granted_service(job.by);
  return folder.empty() || !parts_.check_grant ? Result<void>()
                                               : parts_.check_grant(folder, job.spec.runbook.name);
}

/// A job that has ended may still have a command on an unreachable machine.
void Jobs::cancel_without_grant() {
  for (JobRun& run : runs_) {
    const JobRecord& job = run.job();
    if (job.is_cancelled) continue;
    if (!job.ended_at.empty() && (!job.by.subject.starts_with(grant_prefix) ||
                                  std::ranges::count(job.nodes, Certainty::lost, &JobNode::certainty) == 0))
      continue;
    if (const Result<void> granted = check_grant(job); !granted) {
      parts_.log.warn("Jobs", "job {} is cancelled: {}", job.id, granted.error().message());
      run.cancel();
    }
  }
}

std::set<std::string> Jobs::running_for(const std::string& folder) const {
  std::set<std::string> ids;
  for (const auto& job : reserved())
    if (granted_service(job->by) == folder) ids.insert(job->id);
  for (const JobRun& run : runs_)
    if (run.job().ended_at.empty() && granted_service(run.job().by) == folder) ids.insert(run.job().id);
  for (const JobSummary& job : shared_summaries())
    if (job.is_running() && job.is_automatic && job.by == std::string(grant_prefix) + folder && !has(job.id))
      ids.insert(job.id);
  return ids;
}

void Jobs::tick() {
  if (!is_stopping_) cancel_without_grant();
  if (std::ranges::any_of(runs_,
                          [](const JobRun& run) { return run.is_running() && run.job().spec.wait_offline; }))
    (void)machines();
  for (const std::set<std::string> changed = std::exchange(changed_machines_, {}); JobRun & run : runs_)
    run.tick(changed);
  if (!is_stopping_) report_failures();
  if (shared_ && files_ && !is_stopping_) shared_->tick();
  if (handover_ && !is_stopping_) handover_->tick();
}

bool Jobs::awaits_report(const JobRun& run) const {
  return parts_.report_failure && !run.has_provisional_outcomes() &&
         (!run.is_running() || run.progress().only_awaits_machines()) &&
         run.progress().unsuccessful_count() != run.job().reported_count && has_unreported_failure(run.job());
}

/// The duty is saved with the job, so after a crash a failure may be reported twice, but is never lost.
void Jobs::report_failures() {
  constexpr std::chrono::seconds pause_after_error{5};
  if (parts_.loop.clock().now() < next_report_) return;
  for (JobRun& run : std::views::reverse(runs_)) {
    if (!awaits_report(run)) continue;
    JobWatcher& watcher = run.feed()->watcher;
    if (!run.is_running() && watcher.is_awaited(parts_.loop.clock().now())) continue;
    if (const Result<void> reported = parts_.report_failure(run.job(), watcher.has_seen_end()))
      run.settle_report();
    else if (reported.error().detail()["reason"] != Value("being_saved"))
      next_report_ = parts_.loop.clock().now() + pause_after_error;
  }
}

std::vector<std::string> Jobs::machines_in_maintenance() {
  std::vector<std::string> ids;
  if (shared_ && shared_->has_majority())  // without one, the records of lost coordinators never end
    for (const auto& [node, job] : shared_->restarting()) ids.push_back(node);
  for (const JobRun& run : runs_) {
    const auto* const patch = std::get_if<PatchJob>(&run.job().spec.work);
    if (!run.is_running() || !(run.traits().restarts_nodes || (patch != nullptr && !patch->preview)))
      continue;
    for (const std::size_t index : run.progress().running()) ids.push_back(run.job().nodes[index].id);
  }
  return ids;
}

void Jobs::adopt(JobRecord job, const std::string& from, bool is_recent) {
  if (is_stopping_) return;
  parts_.log.warn("Jobs", "continuing job {}, because its coordinator {} is lost", job.id, from);
  if (parts_.record_takeover) parts_.record_takeover(job, from);
  auto log = files_->new_log(job.id, job.takeovers);
  const bool may_start_commands = is_recent && check_grant(job).has_value();
  add(std::move(job), std::move(log)).take_over(from, may_start_commands);
  later([this] {
    if (!is_stopping_) cancel_without_grant();
  });
}

void Jobs::drop(const std::string& id, const std::string& keeper) {
  JobRun& run = run_of(id);
  run.suspend();
  if (run.is_writing()) return;
  for (JobRun& earlier : runs_)
    if (&earlier != &run && earlier.job().first_attempt() == run.job().spec.retry_of &&
        !earlier.save_successor(id))
      return;
  if (handover_ && !handover_->take(id)) return;
  run.acknowledge({});
  tell_end(id, fail(Errc::unavailable, keeper + " has taken over job " + id + "; try again"));
  parts_.log.warn("Jobs",
                  "{} has continued job {} while this node was away, so this node removes its own copy of "
                  "the job, and passes its output on",
                  keeper, id);
  run.feed()->stop();
  run.remove_files();
  std::erase_if(runs_, [&](const JobRun& each) { return &each == &run; });
}

/// Keeps the jobs that have ended last. One that is being read or written, or whose cancel or failure is still to be
/// delivered, stays beyond the limits.
void Jobs::remove_old() {
  std::multimap<std::string_view, std::list<JobRun>::iterator, std::greater<>> ended;
  for (auto run = runs_.begin(); run != runs_.end(); ++run)
    if (!run->is_running() && run->job().group.empty()) ended.emplace(run->job().ended_at, run);
  KeptJobs kept;
  const auto latest =
      std::ranges::find_if(runs_, [](const JobRun& run) { return run.traits().keeps_latest; });
  std::map<std::string, std::uint64_t>
      oldest_attempts;  // without its later attempts, a retry would repeat their work
  for (const JobRun& run : runs_) {
    std::uint64_t& oldest = oldest_attempts.try_emplace(run.job().first_attempt(), UINT64_MAX).first->second;
    oldest = std::min(oldest, run.job().attempt);
  }
  for (const auto& [time, run] : ended) {
    const auto [count, fits] = kept.add(*run);
    if (fits || run->is_writing()) continue;
    if (run == latest || run->job().attempt > oldest_attempts[run->job().first_attempt()]) continue;
    if (run->feed()->slowest_position(parts_.loop.clock().now()) ||
        ((run->job().has_undelivered_cancel() || awaits_report(*run)) && count <= 2 * max_kept))
      continue;
    run->remove_files();
    runs_.erase(run);
  }
}

std::string Jobs::new_id() {
  std::string id;
  do {
    id.clear();
    std::uint64_t number = parts_.random.next();
    for (std::size_t i = 0; i < id_length; ++i, number /= id_digits.size())
      id += id_digits[number % id_digits.size()];
    id += '-' + node_id_;
  } while (std::ranges::any_of(runs_, [&](const JobRun& each) { return each.job().id == id; }));
  return id;
}

Result<void> Jobs::check_room(const JobRecord& job) {
  if (is_stopping_) return fail(Errc::unavailable, "the node is stopping");
  if (!files_) files_ = JobFiles::open(parts_.state, folder_);  // the disk may have been full at the start
  if (!files_) return fail(not_started(files_.error()));
  if (shared_ && !shared_->group().empty()) {
    std::size_t coming = 0;
    for (const auto& other : reserved()) coming += json::dump(other->to_saved()).size();
    for (const JobRun& run : runs_)
      if (run.job().is_joining && !run.job().group.empty()) coming += json::dump(run.job().to_saved()).size();
    if (auto room = shared_->check_room(job, coming); !room) return room;
  }
  if (job.is_automatic()) return {};  // schedules, receivers and services have limits of their own
  const auto may_wait = [](const JobRun& run) {
    return run.is_running() && !run.job().is_automatic() && run.job().spec.wait_offline;
  };
  if (job.spec.wait_offline &&
      std::ranges::count_if(runs_, may_wait) >= static_cast<std::ptrdiff_t>(max_waiting))
    return fail(
        Errc::overloaded,
        std::to_string(max_waiting) +
            " jobs on this node already wait for machines that are off, which is the limit; cancel one",
        Value{{"hint", "p2p_admin jobs"}, {"retry_after", 60}});
  const std::string_view quota = traits_of(job.spec).quota;
  const auto is_busy = [&](const JobRun& run) {
    return run.is_running() && run.traits().quota == quota && !run.progress().only_awaits_machines() &&
           !run.job().is_automatic();
  };
  const auto is_starting = [&](const auto& each) {
    const auto is_idle = [](const JobNode& node) { return node.has_ended() || node.is_awaited(); };
    return traits_of(each->spec).quota == quota && !std::ranges::all_of(each->nodes, is_idle) &&
           !each->is_automatic();
  };
  if (std::ranges::count_if(runs_, is_busy) + std::ranges::count_if(reserved(), is_starting) <
      static_cast<std::ptrdiff_t>(max_running))
    return {};
  return fail(Errc::overloaded,
              std::to_string(max_running) + ' ' + std::string(quota) +
                  "s are already running on this node, which is the limit; try again when one has finished",
              Value{{"hint", "p2p_admin jobs"}, {"retry_after", 60}});
}

Result<std::shared_ptr<JobRecord>> Jobs::reserve(JobRecord job) {
  if (auto room = check_room(job); !room) return fail(room.error());
  job.id = new_id();
  job.node_id = node_id_;
  if (shared_) job.group = shared_->group();
  const WallTime now = parts_.loop.clock().wall();
  job.started_at = rfc3339(now);
  job.started_seconds = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  for (const JobRun& run : runs_)
    if (run.job().first_attempt() == job.spec.retry_of)
      job.attempt = std::max(job.attempt, run.job().attempt + 1);
  auto held = std::make_shared<JobRecord>(std::move(job));
  std::erase_if(reserved_, [](const auto& each) { return each.expired(); });
  reserved_.push_back(held);
  return held;
}

std::vector<std::shared_ptr<const JobRecord>> Jobs::reserved() const {
  std::vector<std::shared_ptr<const JobRecord>> jobs;
  for (const auto& each : reserved_)
    if (auto job = each.lock()) jobs.push_back(std::move(job));
  return jobs;
}

JobSummaries Jobs::attempts_of(const std::string& first) const {
  std::multimap<std::uint64_t, JobSummary> ordered;
  for (const JobRun& run : std::views::reverse(runs_))
    if (run.job().first_attempt() == first) ordered.emplace(run.job().attempt, run.summary(true));
  for (const auto& job : reserved())
    if (job->first_attempt() == first) ordered.emplace(job->attempt, job->summary(true));
  const auto documents = std::views::values(ordered);
  return JobSummaries(documents.begin(), documents.end());
}

RestartingNodes Jobs::restarting(const std::string& except_job) {
  RestartingNodes nodes = shared_ ? shared_->restarting() : RestartingNodes();
  for (const JobRun& run : runs_) {
    if (!run.is_running() || !run.traits().restarts_nodes || run.job().id == except_job) continue;
    for (const std::size_t index : run.progress().running())
      nodes.emplace(run.job().nodes[index].id, run.job().id);
  }
  return nodes;
}

void Jobs::when_ended(const std::string& job, JobDone done) { end_listeners_.emplace(job, std::move(done)); }

void Jobs::tell_end(const std::string& job, Result<JobSummary> ended) {
  if (auto listener = end_listeners_.extract(job)) listener.mapped()(std::move(ended));
}

Result<void> Jobs::check_rights(const JobRecord& job, const std::string& node) const {
  if (auto granted = check_grant(job); !granted) return granted;
  if (parts_.peers.revocations().is_revoked(job.by))
    return fail(Errc::forbidden, "the access of " + job.by.subject + " was revoked");
  if (job.by.role == Role::admin ||
      (job.by.credential &&
       parts_.peers.rights().confirms(*job.by.credential, traits_of(job.spec).right, node)))
    return {};
  return fail(Errc::forbidden,
              "the rules of " + job.by.subject + " no longer allow this command on this machine");
}

void Jobs::start(JobRecord job, std::function<void(Result<Value>)> done) {
  if (is_stopping_) return done(fail(Errc::unavailable, "the node is stopping"));
  if (parts_.peers.revocations().is_revoked(job.by)) return done(fail(Errc::unauthenticated, "revoked"));
  auto log = files_->new_log(job.id);
  JobRun& run = add(std::move(job), std::move(log));
  run.start([this, &run, done = std::move(done)](const Result<void>& saved) {
    if (saved) return done(to_response(run.summary(true)));
    JobRecord refused = run.job();
    for (JobNode& node : refused.nodes) node.leave_out(JobNodeStatus::skipped, {});
    refused.end({});
    if (parts_.record_end) parts_.record_end(refused);
    run.remove_files();
    later([this, &run] { std::erase_if(runs_, [&](const JobRun& each) { return &each == &run; }); });
    done(fail(not_started(saved.error())));
  });
}

void Jobs::stop() {
  is_stopping_ = true;
  for (const auto& [instance, hooks] : hooks_) hooks.stop();
  for (JobRun& run : runs_) {
    run.suspend();
    if (!run.is_writing()) run.acknowledge({});
    run.feed()->stop();
    tell_end(run.job().id, fail(Errc::unavailable, "the node is stopping"));
  }
}

JobRun* Jobs::find_run(std::string_view job) const {
  const auto found = std::ranges::find_if(runs_, [&](const JobRun& each) { return each.job().id == job; });
  return found == runs_.end() ? nullptr : &*found;
}

JobRun& Jobs::run_of(const std::string& job) const {
  if (JobRun* const run = find_run(job)) return *run;
  throw no_such_job(job);
}

bool Jobs::is_job_of(const Caller& user, const std::string& job) const {
  return std::ranges::any_of(runs_, [&](const JobRun& run) {
    return run.job().id == job && is_same_user(user, run.job().by.subject, run.job().by.user_id);
  });
}

bool Jobs::may_see(const Caller& user, const std::string& job) const {
  if (user.role != Role::admin && !is_job_of(user, job)) return false;
  return check_command_scopes(user) || (has(job) && is_visible_to_token(user, summary_of(job)));
}

const JobRecord* Jobs::record_of(const std::string& job) const {
  const JobRun* const run = find_run(job);
  return run == nullptr ? nullptr : &run->job();
}

void Jobs::retry(const Context& call, const std::string& job, const Value& options,
                 system_service::DetachedCommands::Reply reply) {
  // The rule that has admitted this call may be another one than the job needs.
  auto by = std::make_shared<Caller>(*caller_behind(call));
  by->rules.clear();
  if (by->credential) by->credential->rules.clear();
  parts_.retry(job, options, std::move(by), std::move(reply));
}

bool Jobs::is_by_rule(const Context& call) const { return !caller_behind(call)->rules.empty(); }

bool Jobs::is_of_runbook(const Context& call) const { return !caller_behind(call)->runbook.empty(); }

void Jobs::check_visible(const Context& call, const std::string& job) const {
  if (is_by_rule(call) && !is_job_of(*caller_behind(call), job)) throw no_such_job(job);
}

std::vector<Value> Jobs::list_visible(const Context& call, const std::string& node) const {
  std::vector<Value> all;
  for (const JobSummary& job : list(*caller_behind(call), node)) all.push_back(to_response(job));
  return all;
}

JobSummaries Jobs::list(const Caller& caller, const std::string& node) const {
  JobSummaries all;
  for (const auto& job : reserved())  // for a rival at another coordinator
    if (traits_of(job->spec).has_rivals && caller.rules.empty() && node.empty())
      all.push_back(job->summary(false));
  for (const JobRun& run : runs_) {
    const JobRecord& job = run.job();
    if (!caller.rules.empty() && !is_same_user(caller, job.by.subject, job.by.user_id)) continue;
    if (node.empty())
      all.push_back(run.summary(false));
    else if (const auto index = run.progress().find(node))
      all.emplace_back(run.summary(false)).nodes = {run.shown_row(*index)};
  }
  return all;
}

Value Jobs::find(const std::string& job) const { return to_response(run_of(job).summary(true)); }

Value Jobs::request_of(const std::string& job) const {
  return saved_request(spec_for_machines(run_of(job).job().spec));
}

std::shared_ptr<system_service::JobRows> Jobs::read(const std::string& job, system_service::JobQuery query) {
  return std::make_shared<JobReading>(run_of(job).feed(), std::move(query));
}

Value Jobs::cancel(const std::string& job, bool is_reported) {
  JobRun& run = run_of(job);
  if (is_stopping_)
    throw Error(Errc::draining,
                "the job was not cancelled: the node that stores it is stopping; try again when that node "
                "has restarted");
  run.cancel(is_reported);
  return to_response(run.summary(true));
}

/// Nobody needs to be told that a person has cancelled a job, or a service its own.
Value Jobs::cancel(const Context& call, const std::string& job) {
  const CallerPtr by = caller_behind(call);
  return cancel(job, by->subject.starts_with("service:") && !is_job_of(*by, job));
}

std::shared_ptr<const void> Jobs::when_revoked(const Context& call, const Value& credential,
                                               std::function<void()> end) {
  return parts_.peers.revocations().watch(
      is_revocable(call) ? caller_behind(call)->credential : TokenOrigin::read(credential), std::move(end));
}

bool Jobs::is_revoked(const Value& credential) const {
  const std::optional<TokenOrigin> origin = TokenOrigin::read(credential);
  if (!origin && !credential.is_null())
    throw Error(Errc::invalid_params, "credential: is malformed; omit it, since only jobs need it");
  return parts_.peers.revocations().is_revoked(origin);
}

bool Jobs::is_revocable(const Context& call) const { return caller_behind(call)->credential.has_value(); }

void Jobs::add_hooks(const void* instance, system_service::CommandHooks hooks) {
  hooks_.insert_or_assign(instance, std::move(hooks));
}

Result<void> Jobs::close_commands() {
  if (std::ranges::any_of(hooks_, [](const auto& each) { return each.second.has_admin_work(); }))
    return fail(Errc::conflict,
                "the service `system` is running an administrator's command, which restarting or reloading "
                "the service would terminate; nothing was changed",
                Value{{"hint", "try again when the command has finished, or ask an administrator"}});
  for (const auto& [instance, hooks] : hooks_) hooks.set_closed(true);
  return {};
}

std::vector<std::string> Jobs::running_commands() const {
  std::vector<std::string> jobs;
  for (const auto& [instance, hooks] : hooks_)
    std::ranges::move(hooks.running_jobs(), std::back_inserter(jobs));
  return jobs;
}

void Jobs::reopen_commands() {
  for (const auto& [instance, hooks] : hooks_) hooks.set_closed(false);
}

bool Jobs::renew_machine_sources() {
  JobMachines::Voters voters;
  if (const Leadership* const leadership = parts_.leadership;
      leadership != nullptr && leadership->store().is_shared())
    for (const std::string& id : leadership->coordinators())
      voters.emplace(id,
                     id == node_id_ ? leadership->store().has_majority() : leadership->store().reaches(id));
  machines_valid_until_ = parts_.loop.clock().now() + max_age_of_nodes;
  const std::tuple sources(parts_.fleet ? parts_.fleet() : nullptr,
                           parts_.hubs ? parts_.hubs() : std::vector<std::string>(), std::move(voters));
  return std::exchange(machine_sources_, sources) != sources || !parts_.fleet;
}

NodeRows Jobs::read_machines() {
  renew_machine_sources();
  const auto& [view, hubs, voters] = machine_sources_;
  NodeRows rows = parts_.known_nodes();
  const JobMachines before = std::exchange(machines_, JobMachines(rows, hubs, voters));
  machines_.add_differing(before, changed_machines_);
  before.add_differing(machines_, changed_machines_);
  return rows;
}

/// Many commands ask in the same moment, and each would cost the rows of all nodes.
const JobMachines& Jobs::machines() {
  if (parts_.loop.clock().now() >= machines_valid_until_ && renew_machine_sources()) read_machines();
  return machines_;
}

}  // namespace p2p
