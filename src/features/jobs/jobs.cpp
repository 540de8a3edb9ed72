#include "jobs/jobs.hpp"

#include <algorithm>

#include <system/command_environment.hpp>

#include "fleet/broadcast.hpp"
#include "jobs/job_reading.hpp"
#include "model/protocol_level.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

constexpr std::string_view id_digits = "0123456789abcdefghjkmnpqrstvwxyz";
constexpr std::size_t id_length = 6;
constexpr std::chrono::seconds max_age_of_nodes{1};

CallerPtr caller_behind(const Context& call) {
  return static_cast<const CallRecord*>(call.owner)->identity();
}

Error no_such_job(const std::string& job) {
  return {Errc::not_found, "no job " + job.substr(0, 300), Value{{"hint", "p2p_admin jobs"}}};
}

Error not_started(const Error& why) {
  return {Errc::unavailable,
          "the job was not started on any node, because it cannot be saved: " + why.message(),
          Value{{"sent", false}}};
}

}  // namespace

Jobs::Jobs(Parts parts, std::string node_id, std::string folder)
    : parts_(std::move(parts)),
      node_id_(std::move(node_id)),
      folder_(std::move(folder)),
      files_(JobFiles::open(parts_.state, folder_)),
      calls_{parts_.loop, parts_.peers, [this](const std::string& node) { return known(node).is_up; },
             [this](const std::string& node) { return known(node).protocol_level; },
             [this](const std::string& node) { return known(node).dials_out; }} {
  const auto own_copy = [this](const std::string& id) {
    const JobRun* const run = find_run(id);
    return run == nullptr ? nullptr : &run->job();
  };
  if (parts_.leadership != nullptr)
    shared_.emplace(
        parts_.peers, *parts_.leadership,
        SharedJobs::Hooks{own_copy, std::bind_front(&Jobs::adopt, this), std::bind_front(&Jobs::drop, this)});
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
    later([this] { remove_old(); });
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
    return parts_.leadership != nullptr && parts_.leadership->is_networked() && !known(node).is_up &&
           !known(node).is_expected;
  };
  hooks.check_rights = std::bind_front(&Jobs::check_rights, this);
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

void Jobs::tick() {
  for (JobRun& run : runs_) run.tick();
  if (shared_ && files_ && !is_stopping_) shared_->tick();
}

void Jobs::adopt(JobRecord job, const std::string& from, bool is_recent) {
  if (is_stopping_) return;
  parts_.log.warn("Jobs", "continuing job {}, because its coordinator {} is lost", job.id, from);
  if (parts_.record_takeover) parts_.record_takeover(job, from);
  auto log = files_->new_log(job.id, job.takeovers);
  add(std::move(job), std::move(log)).take_over(from, is_recent);
}

void Jobs::drop(const std::string& id, const std::string& keeper) {
  JobRun& run = run_of(id);
  run.suspend();
  if (run.is_writing()) return;
  parts_.log.warn("Jobs",
                  "{} has continued job {} while this node was away, so this node removes its own copy of "
                  "the job and its output",
                  keeper, id);
  run.feed()->stop();
  run.remove_files();
  std::erase_if(runs_, [&](const JobRun& each) { return &each == &run; });
}

/// Keeps the jobs that have ended last. One that is being read, or whose cancel is still to be delivered, stays beyond the
/// limits.
void Jobs::remove_old() {
  std::multimap<std::string_view, std::list<JobRun>::iterator, std::greater<>> ended;
  for (auto run = runs_.begin(); run != runs_.end(); ++run)
    if (!run->is_running() && run->job().group.empty()) ended.emplace(run->job().ended_at, run);
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  for (const auto& [time, run] : ended) {
    bytes += run->feed()->log->bytes();
    if (++count <= max_kept && (count == 1 || bytes <= max_kept_bytes)) continue;
    if (run->feed()->slowest_position(parts_.loop.clock().now()) ||
        (run->job().has_undelivered_cancel() && count <= 2 * max_kept))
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
  const auto may_wait = [](const JobRun& run) {
    return run.is_running() && run.job().request.wait_offline().count() > 0;
  };
  if (job.request.wait_offline().count() > 0 &&
      std::ranges::count_if(runs_, may_wait) >= static_cast<std::ptrdiff_t>(max_waiting))
    return fail(
        Errc::overloaded,
        std::to_string(max_waiting) +
            " jobs on this node already wait for machines that are off, which is the limit; cancel one",
        Value{{"hint", "p2p_admin jobs"}, {"retry_after", 60}});
  const auto is_busy = [](const JobRun& run) {
    return run.is_running() && !run.job().only_awaits_machines();
  };
  if (std::ranges::count_if(runs_, is_busy) < static_cast<std::ptrdiff_t>(max_running)) return {};
  return fail(
      Errc::overloaded,
      std::to_string(max_running) +
          " jobs are already running on this node, which is the limit; try again when one has finished",
      Value{{"hint", "p2p_admin jobs"}, {"retry_after", 60}});
}

Result<JobRecord> Jobs::plan(JobStart& start) {
  Result<JobRequest> request = JobRequest::read(std::move(start.body));
  if (!request) return fail(request.error());
  if (std::string missing = system_service::missing_value_error(request->body["env"], request->env_values);
      !missing.empty())
    return fail(Errc::invalid_params, std::move(missing));
  // One node has all attempts, so that none is overlooked while another node is down.
  const std::string first = text_in(request->body["retry_of"]), keeper = first.substr(first.find('-') + 1);
  if (!first.empty() && keeper != node_id_ && !has(first))
    return fail(Errc::conflict, "retry_of: a job can be retried only on the node that stores it, " + keeper,
                Value{{"keeper", keeper}});
  BroadcastOptions options = request->nodes;
  options.include_left = true;
  if (options.select.empty()) options.include_self = true;
  const Value rows = parts_.known_nodes();
  remember_nodes(rows);
  JobRecord job;
  for (const std::string& id : choose_nodes(options, rows, start.chance).ids) {
    JobNode& node = job.nodes.emplace_back(JobNode{.id = id, .protocol_level = known(id).protocol_level});
    const std::string& status = known(id).off_status;
    if (!status.empty() && request->wait_offline().count() > 0) {
      node.absence = Absence::off;
    } else if (!status.empty()) {
      node.leave_out(JobNodeStatus::unreachable, "not run: the machine is off (" + status + ')');
      node.certainty = Certainty::was_off;
    }
  }
  if (job.nodes.empty())
    return fail(Errc::node_not_found, "no node matches", Value{{"hint", "p2p_admin nodes"}});
  if (request->is_reboot()) order_for_reboot(job.nodes);
  job.id = new_id();
  job.node_id = node_id_;
  if (shared_) job.group = shared_->group();
  const WallTime now = parts_.loop.clock().wall();
  job.started_at = rfc3339(now);
  job.started_seconds = std::chrono::floor<std::chrono::seconds>(now).time_since_epoch().count();
  job.request = *std::move(request);
  const Result<CallerPtr> by = admit(start.by, job);
  if (!by) return fail(by.error());
  job.by = **by;
  job.by.expires = WallTime::max();  // it continues when the token of its user has expired
  if (!job.by.scopes.empty())        // those of the route were checked
    job.by.scopes = {{"rpc:system/start_command"},
                     {"rpc:system/read_command"},
                     {"rpc:system/follow_command"},
                     {"rpc:system/stop_command"}};
  return job;
}

Result<CallerPtr> Jobs::admit(const Caller& by, const JobRecord& job) const {
  CallerPtr caller = std::make_shared<const Caller>(by);
  if (by.role == Role::admin) return caller;
  if (const std::string first = text_in(job.request.body["retry_of"]);
      !first.empty() && !is_job_of(by, first))
    return fail(no_such_job(first));
  Rights::Nodes nodes;
  for (const JobNode& node : job.nodes) nodes.push_back(node.id);
  return parts_.peers.rights().admit_job(caller, job.request.user(), job.request.body["reboot"], nodes);
}

Result<void> Jobs::check_rights(const JobRecord& job, const std::string& node) const {
  if (parts_.peers.revocations().is_revoked(job.by))
    return fail(Errc::forbidden, "the access of " + job.by.subject + " was revoked");
  const std::string account = job.request.user();
  if (job.by.role == Role::admin ||
      (job.by.credential &&
       parts_.peers.rights().confirms(*job.by.credential, {.action = Action::run, .account = account}, node)))
    return {};
  return fail(Errc::forbidden,
              "the rules of " + job.by.subject + " no longer allow this command on this machine");
}

/// The job stands still while its machine is down, so the nodes of that machine go last, and the job's own node last of all.
void Jobs::order_for_reboot(std::vector<JobNode>& nodes) {
  const std::string here = known(node_id_).address;
  const auto is_elsewhere = [&](const JobNode& node) {
    return here.empty() || known(node.id).address != here;
  };
  if (std::ranges::any_of(nodes, is_elsewhere))
    for (JobNode& node : nodes) node.is_beside_job = node.id != node_id_ && !is_elsewhere(node);
  const auto turn = [this](const JobNode& node) {
    return node.id == node_id_ ? 2 : node.is_beside_job ? 1 : 0;
  };
  std::vector<JobNode> ordered;
  for (const int each : {0, 1, 2})
    std::ranges::copy_if(nodes, std::back_inserter(ordered),
                         [&](const JobNode& node) { return turn(node) == each; });
  nodes = std::move(ordered);
}

void Jobs::start(JobStart start) {
  Result<JobRecord> job = plan(start);
  if (!job) return start.done(fail(job.error()));
  if (job->request.nodes.dry_run) return start.done(job->to_plan());
  if (auto room = check_room(*job); !room) return start.done(fail(room.error()));
  const Value document = job->to_value(false);
  Value what_runs = job->request.audit_params();
  start.record(document, std::move(what_runs),
               [this, alive = std::weak_ptr(alive_), job = *std::move(job),
                done = std::move(start.done)](const Result<void>& recorded) mutable {
                 if (!recorded) return done(fail(recorded.error()));
                 if (alive.expired() || is_stopping_)
                   return done(fail(Errc::unavailable, "the node is stopping"));
                 if (parts_.peers.revocations().is_revoked(job.by))
                   return done(fail(Errc::unauthenticated, "revoked"));
                 save_and_start(std::move(job), std::move(done));
               });
}

void Jobs::save_and_start(JobRecord job, std::function<void(Result<Value>)> done) {
  auto log = files_->new_log(job.id);
  JobRun& run = add(std::move(job), std::move(log));
  run.start([this, &run, done = std::move(done)](const Result<void>& saved) {
    if (saved) return done(run.document(true));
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
    run.feed()->stop();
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

bool Jobs::is_by_rule(const Context& call) const { return !caller_behind(call)->rules.empty(); }

void Jobs::check_visible(const Context& call, const std::string& job) const {
  if (is_by_rule(call) && !is_job_of(*caller_behind(call), job)) throw no_such_job(job);
}

std::vector<Value> Jobs::list_visible(const Context& call, const std::string& node) const {
  return list(*caller_behind(call), node);
}

std::vector<Value> Jobs::list(const Caller& caller, const std::string& node) const {
  std::vector<Value> all;
  for (const JobRun& run : runs_) {
    const JobRecord& job = run.job();
    if (!caller.rules.empty() && !is_same_user(caller, job.by.subject, job.by.user_id)) continue;
    if (node.empty())
      all.push_back(run.document(false));
    else if (const auto row = std::ranges::find(job.nodes, node, &JobNode::id); row != job.nodes.end())
      all.push_back(run.document(false).set("nodes", Value::array({row->to_value()})));
  }
  return all;
}

Value Jobs::find(const std::string& job) const { return run_of(job).document(true); }

Value Jobs::request_of(const std::string& job) const { return run_of(job).job().request.body; }

std::shared_ptr<system_service::JobRows> Jobs::read(const std::string& job, system_service::JobQuery query) {
  return std::make_shared<JobReading>(run_of(job).feed(), std::move(query));
}

Value Jobs::cancel(const std::string& job) {
  JobRun& run = run_of(job);
  if (is_stopping_)
    throw Error(Errc::draining,
                "the job was not cancelled: the node that stores it is stopping; try again when that node "
                "has restarted");
  run.cancel();
  return run.document(true);
}

std::shared_ptr<const void> Jobs::when_revoked(const Context& call, std::function<void()> end) {
  return parts_.peers.revocations().watch(caller_behind(call)->credential, std::move(end));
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

void Jobs::reopen_commands() {
  for (const auto& [instance, hooks] : hooks_) hooks.set_closed(false);
}

void Jobs::remember_nodes(const Value& rows) {
  nodes_.clear();
  nodes_read_at_ = parts_.loop.clock().now();
  for (const Value& row : rows.as_array())
    nodes_[text_in(row["node_id"])] = {
        .is_up = !is_off(row),
        .off_status = is_off(row) ? text_in(row["status"]) : std::string(),
        .protocol_level = protocol_level_of(row),
        .address = row["dial_out"] == Value(true) ? "" : text_in(row["address"]),
        .dials_out = row["dial_out"] == Value(true),
        .is_expected = row["in_inventory"] != Value(false) || row["ephemeral"] == Value(true)};
}

/// Many commands ask in the same moment, and each would cost the rows of all nodes.
const Jobs::KnownNode& Jobs::known(const std::string& node) {
  if (nodes_.empty() || parts_.loop.clock().now() - nodes_read_at_ >= max_age_of_nodes)
    remember_nodes(parts_.known_nodes());
  return nodes_[node];
}

}  // namespace p2p
