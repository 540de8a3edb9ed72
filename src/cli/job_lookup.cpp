#include "cli/job_lookup.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "cli/cells.hpp"
#include "cli/job_following.hpp"
#include "cli/job_summary.hpp"

namespace p2p {
namespace {

Result<Value> all_jobs(P2PClient& client) { return client.get("/jobs?limit=1000"); }

/// The ids of the first job and of its retries, the oldest first. Always includes `id`.
Result<std::vector<std::string>> attempts_of(P2PClient& client, const std::string& first,
                                             const std::string& id) {
  const Result<Value> list = all_jobs(client);
  if (!list) return fail(list.error());
  if ((*list)["total"].get<std::size_t>() > (*list)["jobs"].size())
    return fail(Errc::conflict,
                "jobs retry: there are too many jobs to find earlier retries; use run --node instead");
  std::vector<std::string> ids;
  for (const Value& job : std::views::reverse((*list)["jobs"].as_array()))
    if (job["job_id"] == Value(first) || job["retry_of"] == Value(first))
      ids.push_back(cell_text(job["job_id"]));
  if (std::ranges::find(ids, id) == ids.end()) ids.insert(ids.begin(), id);
  return ids;
}

/// An attempt that did not run on a node says nothing new about it, and a success is final.
void add_outcomes(const Value& job, Value& outcomes) {
  for (const Value& node : job["nodes"].as_array()) {
    const std::string name = cell_text(node["node_id"]);
    const Value& before = outcomes[name];
    if (before.is_null() || (before != Value("ok") && node["outcome"] != Value("not_run")))
      outcomes.set(name, node["outcome"]);
  }
}

}  // namespace

Result<std::string> find_job_id(P2PClient& client, const std::string& typed) {
  if (typed.contains('-')) return typed;
  const Result<Value> document = all_jobs(client);
  if (!document) return fail(document.error());
  std::vector<std::string> matches;
  for (const Value& job : (*document)["jobs"].as_array())
    if (const std::string id = cell_text(job["job_id"]); id.starts_with(typed)) matches.push_back(id);
  if (matches.size() == 1) return matches.front();
  if (matches.empty()) return fail(Errc::not_found, "no job " + typed, Value{{"hint", "p2p_admin jobs"}});
  return fail(Errc::invalid_params, fmt::format("{} jobs begin with {}", matches.size(), typed),
              Value{{"cause", joined_nodes(matches, 5)}, {"hint", "type more of the id"}});
}

Result<JobRetry> plan_retry(P2PClient& client, const std::string& typed, bool includes_unknown) {
  const Result<std::string> id = find_job_id(client, typed);
  const Result<Value> job = id ? client.get(job_path(*id) + "?request=1") : fail(id.error());
  if (!job) return fail(job.error());
  if (!(*job)["request"].is_object())
    return fail(Errc::invalid_request,
                "jobs retry: the node runs an earlier release, which cannot retry jobs; upgrade it");
  const std::string first = (*job)["retry_of"].get<std::string>(*id);
  const Result<std::vector<std::string>> attempts = attempts_of(client, first, *id);
  if (!attempts) return fail(attempts.error());
  Value outcomes = Value::object();
  for (const std::string& each : *attempts) {
    const Result<Value> attempt = client.get(job_path(each));
    if (!attempt) return fail(attempt.error());
    if ((*attempt)["status"] == Value("running"))
      return fail(Errc::conflict, "jobs retry: job " + each + " is still running",
                  Value{{"hint", "wait for its end: p2p_admin jobs attach " + each}});
    add_outcomes(*attempt, outcomes);
  }
  JobRetry retry{Value((*job)["request"]).set("retry_of", first), {}, {}};
  for (const auto& [node, outcome] : outcomes.as_object())
    if (outcome != Value("ok"))
      (outcome == Value("unknown") && !includes_unknown ? retry.unknown : retry.nodes).push_back(node);
  return retry;
}

}  // namespace p2p
