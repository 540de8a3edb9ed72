// JobIntake: retries. The node that keeps the newest attempt of a job decides about the next one.
#include <algorithm>
#include <array>
#include <set>

#include "jobs/planning/job_intake.hpp"
#include "model/documents/known_members.hpp"

namespace p2p {
namespace {

/// The job's own spec, with what is never stored and what applies to one attempt only.
Result<JobSpec> spec_for_retry(const JobRecord& job, const JobRetryOptions& options, Role role) {
  JobSpec spec = job.spec;
  if (options.has_input != traits_of(spec).has_input && (options.has_input || !options.is_dry_run))
    return invalid_job(options.has_input
                           ? "stdin: the job was started without it"
                           : "stdin: the job was started with stdin, which is never stored; send it again");
  if (options.env.is_object())
    for (const auto& [name, value] : options.env.as_object()) {
      if (spec.env.find(name) == nullptr)
        return invalid_job("env: the job has no variable " + name.substr(0, 64));
      spec.env.set(name, value);
    }
  spec.retry_of = job.first_attempt();
  spec.is_dry_run = options.is_dry_run;
  spec.is_attached = options.is_attached;
  // What a runbook accepts is added when it is expanded.
  if (options.keeps_available || (!spec.runbook.name.empty() && role != Role::admin)) spec.accept = {};
  spec.accept.add(options.accept);
  spec.is_forced = options.is_forced;
  if (spec.is_forced) spec.waits_for_jobs = false;
  if (options.keeps_available || options.ignores_services) {
    spec.keeps_available = options.keeps_available;
    spec.ignores_services = options.ignores_services;
  }
  kind_of(spec).renew(spec);
  return spec;
}

std::vector<std::string> chosen_for_retry(const RetryNodes& known, const JobRetryOptions& options) {
  std::set<std::string> open(known.again.begin(), known.again.end());
  if (options.includes_unknown) open.insert(known.unknown.begin(), known.unknown.end());
  if (!options.among) return {open.begin(), open.end()};
  std::vector<std::string> chosen;
  std::ranges::set_intersection(open, std::set(options.among->begin(), options.among->end()),
                                std::back_inserter(chosen));
  return chosen;
}

}  // namespace

Result<JobRetryOptions> JobRetryOptions::read(const Value& body) {
  constexpr std::array<std::string_view, 11> members{
      "dry_run", "unknown", "stdin",          "attached",        "allow_outage", "env",
      "nodes",   "force",   "keep_available", "ignore_services", "accept"};
  if (auto known = check_known_members(body, members); !known) return fail(known.error());
  JobRetryOptions options{.env = body["env"]};
  if (!options.env.is_null() && !options.env.is_object()) return invalid_job("env: expected an object");
  for (const auto& [member, flag] : {std::pair{"dry_run", &options.is_dry_run},
                                     {"unknown", &options.includes_unknown},
                                     {"stdin", &options.has_input},
                                     {"attached", &options.is_attached},
                                     {"force", &options.is_forced},
                                     {"keep_available", &options.keeps_available},
                                     {"ignore_services", &options.ignores_services}})
    if (auto valid = read_job_flag(body, member, *flag); !valid) return fail(valid.error());
  if (auto valid = read_job_acceptance(body, options.accept); !valid) return fail(valid.error());
  if (body.find("nodes") == nullptr) return options;
  if (body["nodes"].is_null())
    return invalid_job("nodes: is null; give a list, or leave it out to retry on all machines");
  if (auto valid = read_job_texts(body, "nodes", options.among.emplace()); !valid) return fail(valid.error());
  return options;
}

Result<RetryNodes> JobIntake::outcomes_of(const std::string& first) const {
  const JobSummaries attempts = parts_.jobs.attempts_of(first);
  if (attempts.empty() || attempts.back().successor.empty()) return nodes_to_retry(attempts);
  const std::string& successor = attempts.back().successor;
  return fail(Errc::conflict, "jobs retry: another coordinator keeps the later attempt " + successor,
              Value{{"successor", successor}, {"hint", "p2p_admin jobs retry " + successor}});
}

void JobIntake::retry(const std::string& id, const JobRetryOptions& options, JobOrigin origin,
                      NodeDone done) {
  const JobRecord* const job = parts_.jobs.record_of(id);
  if (job == nullptr || !parts_.jobs.may_see(*origin.by, id)) return done(fail(no_such_job(id)));
  const Result<RetryNodes> known = outcomes_of(job->first_attempt());
  if (!known) return done(fail(known.error()));
  std::vector<std::string> nodes = chosen_for_retry(*known, options);
  const auto left = options.includes_unknown ? std::vector<std::string>() : known->unknown;
  if (nodes.empty())
    return done(Value{{"job_id", nullptr},
                      {"total_count", 0},
                      {"nodes", Value::array()},
                      {"batches", Value::array()},
                      {"left_unknown", string_array(left)}});
  if (options.ignores_services && !job->spec.runbook.name.empty() && origin.by->role != Role::admin)
    return done(fail(Errc::forbidden, "ignore_services: overriding a runbook requires the admin role",
                     Value{{"reason", "role"}}));
  Result<JobSpec> spec = spec_for_retry(*job, options, origin.by->role);
  if (!spec) return done(fail(spec.error()));
  spec->select = selection_of(nodes);
  start(*std::move(spec), std::move(nodes), std::move(origin),
        [left, done = std::move(done)](Result<Value> started) mutable {
          if (started) JobRemarks{.left_unknown = left}.add_to(*started);
          done(std::move(started));
        });
}

}  // namespace p2p
