#include "jobs/planning/job_intake.hpp"

#include <algorithm>
#include <set>

#include <system/command_environment.hpp>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "feature/retagging.hpp"
#include "fleet/broadcast_options.hpp"
#include "jobs/planning/job_obstacles.hpp"
#include "jobs/planning/service_nodes.hpp"
#include "jobs/planning/service_plan.hpp"
#include "jobs/planning/settings_preview.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/job_vars.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_job_key = 255;

std::string short_hash(const Value& value) { return hex(as_text(sha256(json::dump(value)))).substr(0, 32); }

/// A runbook's batch also limits its jobs together, or one job per machine would bypass it.
Result<void> check_runbook_batch(const JobRecord& job, const JobSummaries& others) {
  std::uint64_t machines = job.nodes.size();
  for (const JobSummary& other : others) {
    if (other.work.options.runbook != job.spec.runbook.name || !other.is_running()) continue;
    const std::uint64_t left = other.unfinished_count();
    machines += left;
    if (left > 0 && machines > job.batch_size())
      return fail(
          Errc::conflict,
          "runbook " + job.spec.runbook.name + ": its job " + other.id +
              " is still running, and another one would exceed its batch; try again when it has ended");
  }
  return {};
}

}  // namespace

/// One call of `submit`. Each waiting step keeps it alive.
class JobIntake::Submission : public std::enable_shared_from_this<Submission> {
 public:
  Submission(JobIntake& intake, JobSpec spec, std::vector<std::string> nodes, JobOrigin origin, NodeDone done)
      : intake_(intake),
        parts_(intake.parts_),
        jobs_(parts_.jobs),
        spec_(std::move(spec)),
        nodes_(std::move(nodes)),
        origin_(std::move(origin)),
        done_(std::move(done)) {
    if (spec_.runbook.name.empty()) return;
    request_hash_ = short_hash(runbook_request(spec_));
    if (Result<JobSpec> whole = intake.from_runbook(spec_, origin_.by))
      spec_ = *std::move(whole);
    else
      expanded_ = fail(whole.error());
  }

  void begin() {
    if (auto valid = check_request(); !valid) return finish(fail(valid.error()));
    if (origin_.key.empty() || spec_.is_dry_run) return select();
    const std::string key = (service_.empty() ? "" : service_ + '.') +
                            short_hash(Value::array({origin_.by->subject, origin_.by->user_id, origin_.key}));
    if (const auto [busy, is_first] = intake_.busy_keys_.try_emplace(key); !is_first)
      return busy->second.push_back([self = shared_from_this()] { self->begin(); });
    key_ = key;
    if (request_hash_.empty()) request_hash_ = short_hash(saved_request(spec_));
    keys().find(key_, then([this](const auto& claim) { claim ? repeat(*claim) : select(); }));
  }

 private:
  /// Another coordinator claims a key a moment before it has the job.
  static constexpr int max_lookups = 8;
  static constexpr std::chrono::milliseconds pause_between_lookups{250};

  /// The callback that runs `step` with the value of a Result, or ends the submission with its error.
  template <class Step>
  struct Continuation {
    std::shared_ptr<Submission> self;
    std::weak_ptr<const void> alive;
    Step step;

    template <class T>
    void operator()(T value) const {
      (*this)(Result<T>(std::move(value)));
    }
    template <class T>
    void operator()(Result<T> result) const {
      if (alive.expired()) return;
      if (!result) return self->finish(fail(result.error()));
      if constexpr (std::is_void_v<T>)
        step();
      else
        step(*std::move(result));
    }
  };
  template <class Step>
  Continuation<Step> then(Step step) {
    return {shared_from_this(), intake_.alive_, std::move(step)};
  }

  [[nodiscard]] JobKeys& keys() const { return service_.empty() ? intake_.keys_ : intake_.service_keys_; }

  void finish(Result<Value> result) {
    reserved_.reset();
    if (result && !warnings_.empty()) remarks_.warnings = warnings_;
    if (result) {
      remarks_.add_to(*result);
    } else {
      remarks_.is_repeated = false;
      remarks_.notes.reset();
      for (const Value details = to_response(remarks_); const auto& [member, value] : details.as_object())
        result.error().with(member, value);
    }
    const auto waiting = intake_.busy_keys_.extract(key_);
    done_(std::move(result));
    if (waiting)
      for (const std::function<void()>& next : waiting.mapped()) next();
  }

  [[nodiscard]] Result<void> check_request() {
    if (auto completed = complete_job_spec(spec_); !completed && expanded_) return completed;
    const Leadership& leadership = parts_.leadership;
    if (origin_.key.size() > max_job_key) return invalid_job("key: longer than 255 bytes");
    if (!origin_.key.empty() && leadership.is_standby() && !leadership.store().is_shared())
      return leadership.check_may_write();  // of two coordinators, only the writer knows the keys
    if (auto allowed = leadership.check_may_order();
        !allowed && std::as_const(spec_.select)["nodes"] != Value::array({parts_.peers.self()}))
      return allowed;
    if (std::string missing = system_service::missing_value_error(spec_.env, spec_.env);
        !missing.empty() && expanded_ && !spec_.is_dry_run)
      return invalid_job(std::move(missing));
    return {};
  }

  void repeat(const JobKeys::Claim& claim) {
    reserved_.reset();
    if (auto allowed = kind_of(spec_).admit(spec_, parts_.peers.rights(), origin_.by, {}); !allowed)
      return finish(fail(allowed.error()));
    if (claim.request != request_hash_)
      return finish(fail(Errc::conflict,
                         "key: it has started job " + claim.job + " with another request; use a new key",
                         Value{{"job_id", claim.job}}));
    remarks_ = {.is_repeated = true};
    if (jobs_.has(claim.job)) return finish(jobs_.find(claim.job));
    ask_keepers(parts_.peers, parts_.leadership, *origin_.by, "get_job", Value{{"job", claim.job}},
                then([this, claim](const KeeperResponses& found) {
                  if (!found.results.empty()) return finish(found.results.front());
                  for (const JobSummary& shared : jobs_.shared_summaries())
                    if (shared.id == claim.job) return finish(to_response(shared));
                  look_again(claim);
                }));
  }

  void look_again(const JobKeys::Claim& claim) {
    if (++lookups_ == max_lookups)
      return finish(fail(Errc::conflict,
                         "key: it was used for job " + claim.job +
                             ", which no reachable node stores; nothing was started again",
                         Value{{"job_id", claim.job},
                               {"reason", "key_used"},
                               {"hint", "`p2p_admin audit` shows whether that job has run"}}));
    Executor& loop = parts_.peers.loop();
    loop.post_at(loop.clock().now() + pause_between_lookups,
                 [next = then([this, claim] { repeat(claim); })] { next(Result<void>()); });
  }

  void select() {
    if (!expanded_) return finish(fail(expanded_.error()));
    const auto has_labels = [](const Value& each) {
      return each["labels"].is_string() || each["labels"].size() > 0;
    };
    if (!(has_labels(spec_.select) || has_labels(spec_.runbook.select)) || !parts_.refresh_labels)
      return select_by_facts();
    parts_.refresh_labels(then([this](bool is_current) {
      if (!is_current)
        warnings_.emplace_back(
            "the writer does not respond, so machines were selected by this node's copy of the labels");
      select_by_facts();
    }));
  }

  void select_by_facts() {
    if (std::as_const(spec_.select)["where"].is_null()) return select_by_runbook_facts();
    parts_.resolve_where(*origin_.by, spec_.select, ConditionSource::request,
                         then([this](const Value& resolved) {
                           spec_.select = resolved["select"];
                           remarks_.facts = readable_part<FactRemarks>(resolved);
                           select_by_runbook_facts();
                         }));
  }

  /// Clients look for remarks only about their own conditions, so these become warnings.
  void select_by_runbook_facts() {
    if (std::as_const(spec_.runbook.select)["where"].is_null()) return plan();
    parts_.resolve_where(
        *origin_.by, spec_.runbook.select, ConditionSource::stored, then([this](const Value& resolved) {
          spec_.runbook.select = resolved["select"];
          std::vector<std::string> lacking;
          for (const Value& row : resolved["lacking"].as_array()) lacking.push_back(text_in(row["node_id"]));
          if (!lacking.empty())
            warn_once(names_text(lacking, 10) +
                      ": left out, because a fact by which the runbook selects is unknown there");
          if (const auto stale = resolved["stale_facts"].get<std::vector<std::string>>(); !stale.empty())
            warn_once(names_text(stale, 10) + ": the facts by which the runbook selects are outdated");
          for (const std::string& doubt : resolved["where_warnings"].get<std::vector<std::string>>())
            warn_once(doubt);
          plan();
        }));
  }

  void plan() {
    if (!traits_of(spec_).service.empty() && !copies_) return find_service();
    Result<JobRecord> job = authorised_plan();
    if (!job) return finish(fail(job.error()));
    if (kind_of(spec_).needs_preparation(spec_)) return prepare(*job);
    if ((traits_of(spec_).restarts_nodes || changes_tags()) && parts_.survey && !copies_)
      return survey_services();
    if (auto allowed = traits_of(spec_).restarts_nodes ? judge_restarts(*job) : judge_tags(*job); !allowed)
      return finish(fail(allowed.error()));
    if (spec_.is_dry_run) return finish_dry_run(*job);
    if (auto admitted = origin_.admit ? origin_.admit() : Result<void>(); !admitted)
      return finish(fail(admitted.error()));
    job->owes_report = !origin_.is_for_dry_run;
    Result<std::shared_ptr<JobRecord>> reserved = jobs_.reserve(*std::move(job));
    if (!reserved) return finish(fail(reserved.error()));
    reserved_ = *std::move(reserved);
    if (!traits_of(spec_).has_rivals) return claim_key();
    list_others(then([this](const JobSummaries& others) {
      then([this] { claim_key(); })(spec_.runbook.name.empty() ? kind_of(spec_).check_rivals(spec_, others)
                                                               : check_runbook_batch(*reserved_, others));
    }));
  }

  [[nodiscard]] bool changes_tags() const {
    const auto* const settings = std::get_if<ConfigJob>(&spec_.work);
    return settings != nullptr && changes_node_tags(settings->changes);
  }

  /// A machine with other tags may leave the selection of a service.
  [[nodiscard]] Result<void> judge_tags(const JobRecord& job) {
    if (!changes_tags() || !copies_) return {};
    return spec_.accept.check(retagging_risks(*copies_, jobs_.read_machines(), job.node_ids(),
                                              std::get<ConfigJob>(spec_.work).changes));
  }

  /// Each machine is judged again when its turn comes.
  [[nodiscard]] Result<void> judge_restarts(JobRecord& job) {
    const RestartingNodes restarting = jobs_.restarting({});
    const JobMachines& machines = jobs_.machines();
    Risks risks = cluster_risks(job, machines, restarting);
    std::vector<std::string> notes;
    if (copies_) {
      spread_copies(job, *copies_);
      ServiceEffects effects = service_effects(job, machines, *copies_, restarting);
      std::ranges::move(effects.risks, std::back_inserter(risks));
      for (std::string& warning : effects.warnings) warn_once(std::move(warning));
      notes = std::move(effects.notes);
    }
    const Acceptance accepted = accepted_by(spec_);
    for (const Risk& risk : risks) {
      if (accepted.covers(risk.kind, risk.subject)) {
        if (std::ranges::count(notes, risk.text) == 0) notes.push_back(risk.text);
      } else if (spec_.runbook.is_inherited) {
        warn_once(risk.text + "; that restart will be refused");
      }
    }
    if (!notes.empty()) remarks_.notes = std::move(notes);
    // A runbook of release 1.5.0 still patches the machines before the one that it must not restart.
    return spec_.runbook.is_inherited ? Result<void>() : accepted.check(risks);
  }

  /// The caller is checked first, so that errors tell others nothing about the service.
  void find_service() {
    if (auto allowed = kind_of(spec_).admit(spec_, parts_.peers.rights(), origin_.by, {}); !allowed)
      return finish(fail(allowed.error()));
    parts_.survey(then([this](Availability copies) {
      copies_ = std::move(copies);
      plan();
    }));
  }

  void survey_services() {
    parts_.survey(then([this](Availability copies) {
      keep_coordinators_for_last(spec_, jobs_.machines(), copies);
      copies_ = std::move(copies);
      plan();
    }));
  }

  void finish_dry_run(JobRecord& job) {
    remarks_.secrets = forecast_job_vars(jobs_.calls(), job);
    if (const auto* const settings = std::get_if<ConfigJob>(&spec_.work))
      return forecast_settings(job, *settings);
    if (!parts_.ask_permission) return finish_forecast(job, {});
    parts_.ask_permission(job, then([this, job](const std::vector<FanOutRow>& answers) {
                            finish_forecast(job, job_obstacles(answers));
                          }));
  }

  void forecast_settings(const JobRecord& job, const ConfigJob& settings) {
    std::vector<std::string> nodes;
    for (const JobNode& node : job.nodes)
      if (!node.has_ended()) nodes.push_back(node.id);
    preview_settings(jobs_.calls().loop, parts_.peers, std::move(nodes), settings.changes,
                     then([this, job](SettingsPreview preview) {
                       remarks_.changes = std::move(preview.changes);
                       std::ranges::move(preview.warnings, std::back_inserter(warnings_));
                       finish_forecast(job, {});
                     }));
  }

  void finish_forecast(JobRecord job, const JobObstacles& obstacles) {
    const JobPlan plan = plan_document(job);
    remarks_.denied = obstacles.denied;
    remarks_.unchecked = obstacles.unchecked;
    std::ranges::move(obstacles.warnings(plan), std::back_inserter(warnings_));
    if (!traits_of(spec_).restarts_nodes || !parts_.forecast_restart) return finish(to_response(plan));
    const std::vector<std::string> denied = obstacles.denied_nodes();
    std::erase_if(job.nodes, [&](const JobNode& node) { return std::ranges::count(denied, node.id) > 0; });
    parts_.forecast_restart(job, then([this, plan](std::vector<std::string> found) {
                              std::ranges::move(found, std::back_inserter(warnings_));
                              finish(to_response(plan));
                            }));
  }

  [[nodiscard]] Result<JobRecord> authorised_plan() {
    const NodeRows rows = jobs_.read_machines();
    Result<std::vector<std::string>> selected = nodes_.empty() ? select_job_nodes(spec_, rows) : nodes_;
    if (selected && !spec_.runbook.select.is_null()) selected = within_runbook(spec_, *selected, rows);
    if (selected && nodes_.empty() && needs_one_service_node(spec_)) selected = choose_one(*selected, rows);
    if (!selected) return fail(selected.error());
    nodes_ = *std::move(selected);
    const Result<CallerPtr> by = kind_of(spec_).admit(spec_, parts_.peers.rights(), origin_.by, nodes_);
    if (!by) return fail(by.error());
    JobRecord job = plan_job(spec_, nodes_, jobs_.machines());
    for (JobNode& node : job.nodes) {
      if (!parts_.leadership.is_networked() || !jobs_.machines()[node.id].id.empty()) continue;
      node.leave_out(JobNodeStatus::unreachable, "not run: the machine has been removed from the inventory");
      node.certainty = Certainty::was_off;
    }
    if (!traits_of(spec_).service.empty()) {
      leave_out_nodes_without_service(job, rows, *copies_);
      for (const std::string& warning : lost_data_warnings(job, *copies_)) warn_once(warning);
    }
    job.by = **by;
    job.trace = origin_.request.trace;
    job.by.expires = WallTime::max();  // it continues when the token of its user has expired
    if (auto linked = spec_.retry_of.empty() ? Result<void>() : link_to_attempts(job); !linked)
      return fail(linked.error());
    return job;
  }

  [[nodiscard]] Result<std::vector<std::string>> choose_one(const std::vector<std::string>& selected,
                                                            const NodeRows& rows) {
    std::vector<std::string> allowed = selected;
    std::erase_if(allowed, [this](const std::string& id) {
      return !kind_of(spec_).admit(spec_, parts_.peers.rights(), origin_.by, {id});
    });
    // If the user may use none, the choice among all gives the refusal a machine to name.
    Result<std::vector<std::string>> one =
        one_service_node(spec_, allowed.empty() ? selected : allowed, rows, *copies_);
    if (one && selected.size() > 1 && !read_selector(spec_.select).value_or(NodeSelector()).empty())
      warn_once("runbook " + spec_.runbook.name + ": it runs on one machine that has " +
                traits_of(spec_).service + ", so only " + one->front() + " of the selected ones was chosen");
    return one;
  }

  /// Clients of release 1.2.0 choose the nodes of a retry themselves, so the choice is checked here.
  [[nodiscard]] Result<void> link_to_attempts(JobRecord& job) {
    const std::string &first = spec_.retry_of, keeper = first.substr(first.find('-') + 1);
    const JobSummaries attempts = jobs_.attempts_of(first);
    if (attempts.empty() && keeper != parts_.peers.self())
      return fail(Errc::conflict, "retry_of: a job can be retried only on the node that stores it, " + keeper,
                  Value{{"keeper", keeper}});
    const auto is_own = [this](const JobSummary& each) { return jobs_.may_see(*origin_.by, each.id); };
    if (!jobs_.may_see(*origin_.by, first) && std::ranges::none_of(attempts, is_own))
      return fail(no_such_job(first));
    Result<RetryNodes> known = intake_.outcomes_of(first);
    if (!known) return fail(known.error());
    const std::set<std::string> chosen(nodes_.begin(), nodes_.end());
    for (const std::string& id : known->succeeded) job.earlier_outcomes.emplace(id, "ok");
    std::erase_if(known->succeeded, [&](const std::string& id) { return !chosen.contains(id); });
    if (!known->succeeded.empty())
      return fail(Errc::conflict,
                  "retry_of: nothing was started, because the job has already succeeded on " +
                      names_text(known->succeeded, 10),
                  Value{{"hint", "p2p_admin jobs retry " + first}});
    for (const std::string& id : known->unknown) job.earlier_outcomes.emplace(id, "unknown");
    for (const std::string& id : known->again) job.earlier_outcomes.emplace(id, "failed");
    if (!attempts.empty() && attempts.back().is_restored)
      warn_once("the job comes from a backup, so a retry that succeeded after the backup would be repeated");
    for (const JobSummary& attempt : attempts)
      if (const JobRecord* const earlier = jobs_.record_of(attempt.id)) {
        expect_same_tunnels(*earlier, job);
        expect_same_services(*earlier, job);
      }
    return {};
  }

  void warn_once(std::string text) {
    if (std::ranges::count(warnings_, text) == 0) warnings_.push_back(std::move(text));
  }

  void prepare(const JobRecord& job) {
    const auto self = shared_from_this();
    kind_of(spec_).prepare(
        job, jobs_.machines(),
        {std::bind_front(&Submission::list_others, self), std::bind_front(&Submission::cancel_other, self),
         std::bind_front(&Submission::run_other, self)},
        then([this](PreparedJob prepared) {
          if (origin_.is_abandoned && origin_.is_abandoned())
            return finish(fail(Errc::cancelled, "the job was not started, because its client has gone"));
          spec_ = std::move(prepared.spec);
          remarks_.cancelled_jobs = std::move(prepared.cancelled_jobs);
          plan();
        }));
  }

  void list_others(OtherJobs::Listed done) {
    // A user with a rule would see only her own jobs.
    const CallerPtr by =
        spec_.runbook.name.empty() ? origin_.by : automatic_caller("runbook:" + spec_.runbook.name);
    ask_keepers(parts_.peers, parts_.leadership, *by, "list_jobs", Value::object(),
                then([this, done = std::move(done)](const KeeperResponses& found) {
                  JobSummaries all = jobs_.list();
                  for (const Value& list : found.results)
                    if (list.is_array())
                      std::ranges::move(read_job_summaries(list.as_array()), std::back_inserter(all));
                  for (JobSummary& job : jobs_.shared_summaries())
                    if (std::ranges::count(found.silent, job.node_id) > 0) all.push_back(std::move(job));
                  std::erase_if(
                      all, [this](const JobSummary& job) { return reserved_ && job.id == reserved_->id; });
                  for (const std::string& node : found.silent)
                    warn_once("the jobs of " + node + " could not be read, and are not taken into account");
                  done(std::move(all));
                }));
  }

  void cancel_other(const JobSummary& job, NodeDone done) const {
    CallRequest call;
    call.path = {"system", "cancel_job"};
    call.target = job.node_id;
    call.params = Value{{"job", job.id}};
    call.caller = with_job_method(*origin_.by, "cancel_job");
    parts_.peers.call(std::move(call), origin_.request.peer, std::move(done));
  }

  void run_other(JobSpec spec, JobDone done) {
    JobOrigin origin{.by = origin_.by, .request = origin_.request, .is_for_dry_run = spec_.is_dry_run};
    origin.request.call = 0;  // the request continues
    intake_.submit(std::move(spec), std::move(origin),
                   [&jobs = jobs_, done = std::move(done)](Result<Value> job) mutable {
                     if (!job) return done(fail(job.error()));
                     jobs.when_ended(text_in((*job)["job_id"]), std::move(done));
                   });
  }

  void claim_key() {
    if (key_.empty()) return record_start();
    keys().claim(key_, {reserved_->id, request_hash_}, then([this](const auto& claim) {
                   if (claim && claim->job != reserved_->id) return repeat(*claim);
                   done_ = [this, done = std::move(done_)](Result<Value> job) mutable {
                     if (!job) keys().release(key_);
                     done(std::move(job));
                   };
                   record_start();
                 }));
  }

  void record_start() {
    AuditEvent event = origin_.request;
    event.caller = std::make_shared<const Caller>(reserved_->by);
    event.action = "job.start";
    event.object = reserved_->id;
    event.outcome = "started";
    event.params = reserved_->audit_params();
    if (!service_.empty() && origin_.request.params.is_object())
      for (const auto& [name, value] : origin_.request.params.as_object()) event.params.set(name, value);
    parts_.record(event, then([this] {
                    JobRecord job = std::move(*std::exchange(reserved_, nullptr));
                    jobs_.start(std::move(job), then([this](Value started) { finish(std::move(started)); }));
                  }));
  }

  JobIntake& intake_;
  const Parts& parts_;
  Jobs& jobs_;
  JobSpec spec_;
  std::vector<std::string> nodes_;  // empty until they are selected
  const JobOrigin origin_;
  const std::string service_ = granted_service(*origin_.by);
  NodeDone done_;
  std::string key_, request_hash_;
  Result<void>
      expanded_;  // its error waits until the key is looked up, since the runbook may have been edited
  int lookups_ = 0;
  std::optional<Availability> copies_;
  std::shared_ptr<JobRecord> reserved_;
  JobRemarks remarks_;
  std::vector<std::string> warnings_;
};

JobIntake::JobIntake(Parts parts)
    : parts_(std::move(parts)),
      keys_(keys_in(parts_.key_file)),
      service_keys_(keys_in(std::filesystem::path(parts_.key_file).replace_extension(".services.json"))) {}

JobKeys JobIntake::keys_in(std::string file) const {
  return {parts_.state, std::move(file), parts_.leadership.store(), parts_.peers.loop().clock(),
          [&jobs = parts_.jobs](const std::string& job) { return jobs.has(job) || jobs.is_shared(job); }};
}

void JobIntake::submit(JobSpec spec, JobOrigin origin, NodeDone done) {
  start(std::move(spec), {}, std::move(origin), std::move(done));
}

/// The rule is checked first, so that errors tell nothing about the runbooks of others.
Result<JobSpec> JobIntake::from_runbook(const JobSpec& request, const CallerPtr& by) const {
  if (auto admitted = parts_.peers.rights().admit(by, traits_of(request).right, {}); !admitted)
    return fail(admitted.error());
  if (by->role != Role::admin && (request.is_forced || !request.accept.empty()))
    return fail(Errc::forbidden, "force, accept: overriding a runbook requires the admin role",
                Value{{"reason", "role"}});
  Result<JobSpec> spec = parts_.expand_runbook(request);
  // The first attempt may have changed the facts by which the machines were selected.
  if (spec && by->role == Role::admin && !spec->retry_of.empty()) spec->runbook.select = {};
  return spec;
}

void JobIntake::start(JobSpec spec, std::vector<std::string> nodes, JobOrigin origin, NodeDone done) {
  std::make_shared<Submission>(*this, std::move(spec), std::move(nodes), std::move(origin), std::move(done))
      ->begin();
}

}  // namespace p2p
