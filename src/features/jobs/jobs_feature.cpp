#include "jobs/jobs_feature.hpp"

#include "hosting/service_actions.hpp"
#include "jobs/grants/grant_calls.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/machine/node_detached.hpp"
#include "jobs/planning/permission_forecast.hpp"
#include "jobs/runbooks/runbooks.hpp"
#include "jobs/running/job_failure.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"
#include "service_layer/lists/selection.hpp"

namespace p2p {
namespace {

void record_job_start(NodeAudit& audit, const AuditEvent& event, JobIntake::Recorded done) {
  const auto refusal = [&audit] { return fail(audit.cannot_record("the job was not started on any node")); };
  if (!audit.writable()) return done(refusal());
  audit.record(
      event, [refusal, done = std::move(done)](bool written) { done(written ? Result<void>() : refusal()); });
}

void resolve_job_where(const JobsContext& node, const Caller& by, Value select, ConditionSource source,
                       NodeDone done) {
  resolve_selection(node.api, node.view, by, std::move(select), source,
                    [done = std::move(done)](const Result<ResolvedSelection>& resolved) mutable {
                      if (!resolved) return done(fail(resolved.error()));
                      Value document{{"select", resolved->select}};
                      resolved->match.report_in(document);
                      done(std::move(document));
                    });
}

/// Machines with the same old and new values share their rows. Their own records leave the cluster with them.
Differences job_differences(const JobRecord& job) {
  constexpr std::size_t max_named = 100;
  std::map<std::string, std::pair<const Value*, std::vector<std::string>>> groups;  // by the text of the rows
  for (const JobNode& node : job.nodes) {
    if (!node.changes.is_array()) continue;
    auto& [rows, ids] = groups[json::dump(node.changes)];
    rows = &node.changes;
    ids.push_back(node.id);
  }
  Differences all;
  for (const auto& [text, group] : groups)
    for (const Value& row : group.first->as_array()) {
      const std::string object = plain_text(row["object"]) + " on " + names_text(group.second, max_named);
      if (row["secret"] == Value(true))
        all.add_secret(object, plain_text(row["member"]), !row["old"].is_null(), !row["new"].is_null());
      else
        all.add(object, plain_text(row["member"]), row["old"], row["new"]);
    }
  return all;
}

class JobsFeature final : public Feature, public JobSubmitter {
 public:
  JobsFeature(JobsContext& node, NodeMethods& methods)
      : detached_(node, [this] { return jobs_.running_commands(); }),
        jobs_({node.loop, node.peers, node.state, node.log, node.random,
               [&node] { return node.view.known_nodes(); },
               [&node](const JobRecord& job) { node.audit.append(job_end_record(job)); }, &detached_,
               &node.leadership,
               [&node](const JobRecord& job, const std::string& from) {
                 node.audit.record_own("job.takeover", job.id + " from " + from);
               },
               [&node] { return node.inventory->hub_ids(); }, std::bind_front(&JobsFeature::retry, this),
               [&node](const std::string& machine, const std::string& name) {
                 return node.vars->resolve(machine, name);
               },
               [&node](const JobRecord& job, bool was_watched) {
                 return node.notifications->report(failure_of(job, was_watched));
               },
               [&node] { return node.peers.machines(); },
               [&node]() -> Maintenance& { return *node.maintenance; },
               std::bind_front(&GrantWriter::check_grant, &grants_)},
              node.facts.node_id, node.home + "/jobs"),
        permissions_(node),
        intake_({jobs_, node.peers, node.leadership, node.state, node.home + "/job-keys.json",
                 std::bind_front(&record_job_start, std::ref(node.audit)),
                 std::bind_front(&resolve_job_where, std::cref(node)),
                 [&node](const auto& done) { node.inventory->refresh_labels(done); },
                 std::bind_front(&RestartChecks::forecast, &detached_.checks()),
                 std::bind_front(&Runbooks::expand, &runbooks_),
                 [&node](const auto& done) { node.maintenance->survey(done); },
                 std::bind_front(&PermissionForecast::ask, &permissions_)}),
        runbooks_(node, jobs_, *this),
        grants_(node, jobs_, intake_, runbooks_),
        grant_calls_(node, grants_, methods) {
    node.add_routes(job_routes(jobs_, intake_));
    node.add_routes(runbook_routes(runbooks_));
    node.channels.add({.name = "input",
                       .open = std::bind_front(&NodeDetached::open_input, &detached_),
                       .admit = std::bind_front(&JobsFeature::admit_input, this, std::cref(node.peers)),
                       .outlives_login = true});
    node.actions.set_system_guard(
        {.close = [this] { return jobs_.close_commands(); }, .reopen = [this] { jobs_.reopen_commands(); }});
    node.loop.post([this] { jobs_.resume(); });
  }

  void attach(BaseService& system) override { system_service::set_node_jobs(system, jobs_); }
  void tick() override {
    detached_.tick();
    jobs_.tick();
    intake_.tick();
    runbooks_.tick();
  }
  void begin_stop() override { jobs_.stop(); }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = runbooks_.problems();
    append_problems(all, grants_.problems());
    return all;
  }
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override {
    return runbooks_.left_by(user);
  }

  void submit(JobSpec spec, JobOrigin origin, NodeDone done) override {
    intake_.submit(std::move(spec), std::move(origin), std::move(done));
  }
  void run_runbook(const std::string& name, const std::string& subject, Value env, NodeDone done) override {
    submit({.env = std::move(env), .runbook = {name}}, {.by = automatic_caller(subject)}, std::move(done));
  }
  [[nodiscard]] std::optional<Result<void>> outcome_of_job(const std::string& job) const override {
    const JobRecord* const record = jobs_.record_of(job);
    if (record == nullptr) return fail(no_such_job(job));
    if (record->status == JobStatus::running) return std::nullopt;
    // One machine is enough: a retry would make it deliver its message again.
    return record->unsuccessful_count() < record->nodes.size()
               ? Result<void>()
               : fail(Errc::method_failed, failure_of(*record).text);
  }
  [[nodiscard]] Result<void> check_runbook(const std::string& name, bool takes_env) override {
    if (const auto found = runbooks_.find(name); !found) return fail(found.error());
    const auto spec =
        takes_env ? runbooks_.expand({.env = Value{{"P2P_EVENT_ID", ""}}, .runbook = {name}}) : JobSpec();
    return spec ? Result<void>() : fail(spec.error());
  }
  [[nodiscard]] std::vector<std::string> schedules_of(const std::string& user) const override {
    return runbooks_.schedules_of(user);
  }
  [[nodiscard]] std::vector<std::string> machines_in_maintenance() override {
    return jobs_.machines_in_maintenance();
  }

 private:
  void retry(const std::string& job, const Value& body, CallerPtr by, NodeDone done) {
    const Result<JobRetryOptions> options = JobRetryOptions::read(body);
    options ? intake_.retry(job, *options, {.by = std::move(by)}, std::move(done))
            : done(fail(options.error()));
  }

  /// Only the node that keeps a job knows whose it is, so a user with a rule must be connected to that node.
  [[nodiscard]] Result<CallerPtr> admit_input(const Peers& peers, const ChannelRequest& request) const {
    Result<CallerPtr> admitted =
        peers.rights().admit(request.caller, {.action = Action::run, .is_follow_up = true}, {request.node});
    if (const Result<CallerPtr> owner = peers.rights().admit(
            request.caller, {.action = Action::own, .is_follow_up = true}, {request.node});
        !admitted && owner)
      admitted = owner;
    if (!admitted || request.is_relayed || jobs_.is_job_of(*request.caller, text_in(request.params["job"])))
      return admitted;
    return fail(Errc::not_found, "job: " + peers.self() + " has no such job of " + request.caller->subject);
  }

  NodeDetached detached_;
  Jobs jobs_;
  PermissionForecast permissions_;
  JobIntake intake_;
  Runbooks runbooks_;
  GrantWriter grants_;
  GrantCalls grant_calls_;
};

}  // namespace

Providing<JobSubmitter> install_jobs(JobsContext& node, NodeMethods& methods) {
  auto feature = std::make_unique<JobsFeature>(node, methods);
  JobSubmitter& provided = *feature;
  return {provided, std::move(feature)};
}

AuditRecord job_end_record(const JobRecord& job) {
  const JobSummary summary = job.summary(false);
  Value failed = Value::array(), unknown = Value::array(), not_run = Value::array();
  for (const JobNode& node : job.nodes) {
    if (node.has_failed()) failed.push_back(node.id);
    if (node.has_failed() && node.outcome() == "not_run") not_run.push_back(node.id);
    if (node.outcome() == "unknown") unknown.push_back(node.id);
  }
  Value outcome{{"nodes", job.nodes.size()}, {"ok", summary.success_count}, {"failed", std::move(failed)}};
  if (unknown.size() > 0) outcome.set("unknown", std::move(unknown));
  if (summary.warning_count > 0) outcome.set("warnings", summary.warning_count);
  if (not_run.size() > 0) outcome.set("not_run", std::move(not_run));
  if (!job.spec.runbook.name.empty()) outcome.set("runbook", job.spec.runbook.name);
  if (const std::string_view kind = kind_of(job.spec).name(); kind != "command") outcome.set("kind", kind);
  job_differences(job).record_in(outcome);
  AuditRecord record;
  set_actor(record, job.by);
  record.action = "job.end";
  record.object = job.id;
  record.outcome = job.status == JobStatus::done ? "ok" : summary.status;
  record.set_params(outcome, true);
  return record;
}

}  // namespace p2p
