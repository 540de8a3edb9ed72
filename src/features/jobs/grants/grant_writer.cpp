#include "jobs/grants/grant_writer.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "feature/placements.hpp"
#include "framework/service_registry.hpp"
#include "jobs/saved/job_keepers.hpp"
#include "model/trace_context.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

std::string grant_subject(const std::string& folder) { return std::string(grant_prefix) + folder; }

Result<Value> show_to_service(const GrantRequest& request, const Result<JobSummary>& job) {
  if (!job) return fail(job.error());
  if (!job->is_automatic || job->by != grant_subject(request.folder)) return fail(no_such_job(request.job));
  return request.verb == GrantRequest::Verb::read ? job_for_service(*job) : Value(job->is_running());
}

/// A selector would leave out an unknown name without an error.
Result<void> check_known_machines(const RunbookStart& wanted, const ClusterView& machines) {
  std::vector<std::string> unknown = wanted.nodes.value_or(std::vector<std::string>());
  std::erase_if(unknown, [&](const std::string& id) { return machines.find(id) != nullptr; });
  if (unknown.empty()) return {};
  return fail(Errc::invalid_params,
              "nodes: there is no machine " + names_text(unknown, 10) + "; use exact ids");
}

}  // namespace

void GrantWriter::serve(const GrantRequest& request, NodeDone done) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return done(fail(writes.error()));
  if (request.verb == GrantRequest::Verb::ticket) return done(Value(seconds_now() + ticket_lifetime.count()));
  if (request.verb == GrantRequest::Verb::start) {
    if (!request.start || !request.start->key)
      return done(fail(Errc::invalid_params, "start.key: is required"));
    return start(request, *request.start, std::move(done));
  }
  if (auto placed = check_copy(request); !placed) return done(fail(placed.error()));
  find_job(request, [request, done = std::move(done)](const Result<JobSummary>& job) mutable {
    done(show_to_service(request, job));
  });
}

// ---------------------------------------------------------------- checks

/// In local mode, anyone who can install a service is an administrator.
Result<void> GrantWriter::check_deployment(const std::string& folder) const {
  using enum Placements::Choice;
  const Placements::Choice choice = node_.placements->choice(folder);
  if (choice == assigned) return {};
  if (!node_.leadership.is_networked() &&
      (choice != removed || node_.services.find_folder(folder) != nullptr))
    return {};
  return fail(
      Errc::forbidden,
      fmt::format(
          "{} cannot use runbooks: {}; deploy it by exact names, by --label or to all machines", folder,
          choice == claimed ? "a machine could join its deployment by choosing a tag, a role or a name"
                            : "it is not deployed"),
      Value{{"reason", "not_placed"}});
}

Result<void> GrantWriter::check_copy(const GrantRequest& request) const {
  if (auto deployed = check_deployment(request.folder); !deployed) return deployed;
  const std::optional<std::uint64_t> placed = node_.placements->epoch(request.folder, request.node);
  if (placed && (*placed == request.epoch || *placed == 0 || request.epoch == 0)) return {};
  if (!node_.leadership.is_networked() && !node_.placements->has_number(request.folder)) return {};
  return copy_not_placed(request);
}

/// The error does not tell whether the runbook exists.
Result<void> GrantWriter::check_grant(const std::string& folder, const std::string& runbook) const {
  if (runbooks_.is_granted(runbook, folder)) return check_deployment(folder);
  return fail(Errc::forbidden,
              fmt::format("runbook {0}: it is not granted to {1}; an administrator can add `--for {1}` to "
                          "`p2p_admin runbook set {0}`",
                          runbook, folder),
              Value{{"reason", "not_granted"}});
}

Result<void> GrantWriter::check_start(const GrantRequest& request, const RunbookStart& wanted) {
  if (auto writes = node_.leadership.check_may_write(); !writes) return writes;
  if (seconds_now() > request.not_after)
    return fail(Errc::unavailable, "the writer has not started the job in time");
  if (auto readable = runbooks_.table(); !readable) return fail(readable.error());
  if (auto placed = check_copy(request); !placed) return placed;
  if (auto granted = check_grant(request.folder, wanted.name); !granted) return granted;
  const Result<std::string> paused_by = runbooks_.scheduler().paused_by(wanted.name);
  if (!paused_by) return fail(paused_by.error());
  if (paused_by->empty()) return check_known_machines(wanted, *node_.peers.machines());
  return fail(
      Errc::forbidden,
      fmt::format(
          "runbook {0}: it was paused by {1}; an administrator can run `p2p_admin runbook resume {0}`",
          wanted.name, *paused_by),
      Value{{"reason", "paused"}});
}

Result<void> GrantWriter::check_limits(const std::string& folder) {
  constexpr std::chrono::minutes problem_lifetime{5};
  const auto refuse = [&](const char* reason, const std::string& why, int retry_after) {
    limited_[folder] = {node_.clock.now() + problem_lifetime, why};
    return fail(Errc::rate_limited, folder + ": " + why + "; try again later",
                Value{{"reason", reason}, {"retry_after", retry_after}});
  };
  std::set<std::string> jobs = jobs_.running_for(folder);
  if (jobs.size() >= max_running)
    return refuse("running", fmt::format("it has reached the limit of {} running jobs", max_running), 10);
  jobs.merge(intake_.recent_jobs_for(folder));  // a job that is being started has no key yet
  if (jobs.size() >= max_daily)
    return refuse("daily", fmt::format("it has reached the limit of {} jobs in 24 hours", max_daily), 600);
  return {};
}

std::vector<FeatureProblem> GrantWriter::problems() const {
  std::vector<FeatureProblem> all;
  for (const auto& [folder, limited] : limited_)
    if (node_.clock.now() < limited.until)
      all.push_back(make_problem(ProblemCode::starts_limited, {folder, limited.why}));
  return all;
}

// ---------------------------------------------------------------- jobs

void GrantWriter::start(const GrantRequest& request, const RunbookStart& wanted, NodeDone done) {
  JobOrigin origin{.by = automatic_caller(grant_subject(request.folder)), .key = wanted.key.value_or("")};
  origin.request.peer = request.node;
  if (const auto parent = read_traceparent(request.traceparent)) origin.request.trace = parent->trace;
  origin.request.params = Value{{"service_node", request.node}, {"service_epoch", request.epoch}};
  if (auto allowed = check_start(request, wanted); !allowed) {
    if (allowed.error().code() == Errc::forbidden)
      node_.audit.record_denial(AuditEvent{service_caller(request.folder, request.node, Role::none),
                                           request.node, "job.start", "runbook " + wanted.name,
                                           text_in(allowed.error().detail()["reason"]), "role",
                                           origin.request.trace});
    return done(fail(allowed.error()));
  }
  origin.admit = [this, request, wanted] {
    const Result<void> allowed =
        check_start(request, wanted);  // the copy may have been replaced while it waited
    return allowed ? check_limits(request.folder) : allowed;
  };
  intake_.submit(wanted.spec(), std::move(origin),
                 [this, folder = request.folder, done = std::move(done)](const Result<Value>& job) mutable {
                   if (!job) return done(job);
                   for (const std::string& text : (*job)["warnings"].get<std::vector<std::string>>())
                     node_.log.warn("Service." + folder, "job {}: {}", text_in((*job)["job_id"]), text);
                   done((*job)["job_id"]);
                 });
}

void GrantWriter::find_job(const GrantRequest& request, JobDone done) const {
  const std::string& id = request.job;
  const bool is_whole = request.verb == GrantRequest::Verb::read;
  if (jobs_.has(id)) return done(jobs_.summary_of(id, is_whole));
  if (jobs_.is_shared(id))
    for (JobSummary& job : jobs_.shared_summaries())
      if (job.id == id && job.is_running()) return done(std::move(job));
  const auto reply = std::make_shared<JobDone>(std::move(done));
  const bool may_be_stored =
      jobs_.is_shared(id) || std::ranges::count(node_.leadership.coordinators(), origin_of_job(id)) > 0;
  ask_keepers(node_.peers, node_.leadership, *automatic_caller(grant_subject(request.folder)), "get_job",
              Value{{"job", id}}, [reply, id, may_be_stored](const Result<KeeperResponses>& found) {
                if (!found) return (*reply)(fail(found.error()));
                if (!found->results.empty())
                  return (*reply)(readable_part<JobSummary>(found->results.front()));
                if (!may_be_stored || found->is_complete) return (*reply)(fail(no_such_job(id)));
                (*reply)(fail(Errc::unavailable, "a coordinator that may store the job does not respond"));
              });
}

}  // namespace p2p
