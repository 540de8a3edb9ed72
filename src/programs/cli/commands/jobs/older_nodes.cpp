#include "cli/commands/jobs/older_nodes.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/output/lists.hpp"
#include "fleet/broadcast.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/planning/job_plan.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

Result<NodeRows> cluster_rows(P2PClient& client) {
  const Result<Value> list = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!list) return fail(list.error());
  return read_node_rows((*list)["nodes"]);
}

/// Releases without hubs lack the route.
Result<JobMachines> machines_with_hubs(P2PClient& client, const NodeRows& rows) {
  const Result<Value> hubs = client.get("/cluster/hubs");
  if (hubs) return JobMachines(rows, node_ids_in((*hubs)["hubs"]));
  if (hubs.error().code() == Errc::not_found) return JobMachines(rows);
  return fail(hubs.error());
}

Result<Value> post_older_form(P2PClient& client, Value request, bool is_dry_run) {
  std::erase_if(request.make_object(), [](const Member& member) {
    return member.first == "name" || member.first == "allow_outage" || member.first == "accept" ||
           member.first == "force";
  });
  if (is_dry_run) request.set("dry_run", true);
  client.set_timeout(time_for_request);
  return client.post("/jobs", request);
}

/// The node already gives its own machine the last batch. Other coordinators and hubs can go alone only through `first`.
Result<Value> submit_older_reboot(P2PClient& client, Value body) {
  const Result<Value> plan = post_older_form(client, body, true);
  if (!plan) return fail(plan.error());
  if ((*plan)["batch_size"] == Value(1)) return post_older_form(client, body, false);
  const Result<NodeRows> rows = cluster_rows(client);
  const Result<JobMachines> machines = rows ? machines_with_hubs(client, *rows) : fail(rows.error());
  if (!machines && machines.error().code() != Errc::forbidden) return fail(machines.error());
  if (!machines) {
    Result<Value> job = post_older_form(client, body, false);
    if (job)
      job->set("warnings", Value::array({"coordinators and hubs may reboot together, because the node runs "
                                         "an earlier release and your token may not list them"}));
    return job;
  }
  std::vector<std::string> first = central_nodes(node_ids_in((*plan)["nodes"]), *machines);
  std::erase_if(first, [&](const std::string& id) { return (*plan)["last"] == Value(id); });
  for (const Value& node : (*plan)["nodes"].as_array())
    if (node["beside_job"] == Value(true)) std::erase(first, text_in(node["node_id"]));
  if (!first.empty()) body.set("first", string_array(first));
  return post_older_form(client, body, false);
}

OtherJobs jobs_over_http(P2PClient& client, Value& warnings) {
  const auto list = [&client, &warnings](const OtherJobs::Listed& done) {
    const Result<Value> all = client.get("/jobs?limit=1000");
    if (!all) return done(fail(all.error()));
    for (const Value& node : (*all)["nodes"].as_array())
      if (node["outcome"] != Value("ok"))
        warnings.push_back("the jobs of " + text_in(node["node_id"]) +
                           " could not be read, and are not taken into account");
    done(read_job_summaries((*all)["jobs"].as_array()));
  };
  const auto cancel = [&client](const JobSummary& job, NodeDone done) {
    done(client.remove(job_path(job.id)));
  };
  const auto run = [&client](const JobSpec& spec, JobDone done) {
    const Result<Value> job = post_older_form(client, saved_request(spec), false);
    if (!job) return done(fail(job.error()));
    const std::chrono::milliseconds longest = spec.timeout.value_or(std::chrono::hours(1));
    client.set_timeout(longest + time_for_request);
    const Result<Value> ended = await_job(client, text_in((*job)["job_id"]), longest);
    if (!ended) return done(fail(ended.error()));
    done(readable_part<JobSummary>(*ended));
  };
  return {list, cancel, run};
}

/// Only a node can evaluate `where`.
Result<std::vector<std::string>> nodes_of_upgrade(P2PClient& client, const JobSpec& spec,
                                                  const NodeRows& rows) {
  if (spec.select["where"].is_null()) return select_job_nodes(spec, rows);
  const Result<Value> plan = post_older_form(client, saved_request(spec), true);
  if (!plan) return fail(plan.error());
  return node_ids_in((*plan)["nodes"]);
}

Result<Value> submit_older_upgrade(P2PClient& client, const Value& body) {
  const Result<JobSpec> spec = read_job_spec(body);
  const Result<NodeRows> rows = spec ? cluster_rows(client) : fail(spec.error());
  const Result<JobMachines> machines = rows ? machines_with_hubs(client, *rows) : fail(rows.error());
  if (!machines) return fail(machines.error());
  const Result<std::vector<std::string>> nodes = nodes_of_upgrade(client, *spec, *rows);
  if (!nodes) return fail(nodes.error());
  Value warnings = Value::array();
  Result<PreparedJob> prepared = fail(Errc::internal, "the upgrade was not planned");
  kind_of(*spec).prepare(plan_job(*spec, *nodes, *machines), *machines, jobs_over_http(client, warnings),
                         [&](Result<PreparedJob> result) { prepared = std::move(result); });
  if (!prepared && warnings.size() > 0) prepared.error().with("cause", cell_text(warnings));
  if (!prepared) return fail(prepared.error());
  Result<Value> job = post_older_form(client, saved_request(prepared->spec), spec->is_dry_run);
  if (!job) return job;
  JobRemarks{.cancelled_jobs = prepared->cancelled_jobs}.add_to(*job);
  return job->set("warnings", std::move(warnings));
}

/// The request names its nodes, all of which are live.
Result<Value> plan_older_unit(const Value& body) {
  const Result<JobSpec> spec = read_job_spec(body);
  if (!spec) return fail(spec.error());
  std::vector<std::string> nodes;
  if (auto read = read_job_texts(body["select"], "nodes", nodes); !read) return fail(read.error());
  return to_response(plan_document(plan_job(*spec, nodes, JobMachines())));
}

/// The documents of the first job and of its retries, the oldest first. Always includes `id`.
Result<Array> fetch_attempts(P2PClient& client, const std::string& first, const std::string& id) {
  const Result<Value> list = client.get("/jobs?limit=1000");
  if (!list) return fail(list.error());
  if ((*list)["total"].get<std::size_t>() > (*list)["jobs"].size())
    return fail(
        Errc::conflict,
        "jobs retry: nothing was started, because the list of jobs is too long to search for earlier retries "
        "of this job; run the job's command on the failed nodes with p2p_admin run --node NAME");
  std::vector<std::string> ids;
  for (const Value& job : std::views::reverse((*list)["jobs"].as_array()))
    if (job["job_id"] == Value(first) || job["retry_of"] == Value(first))
      ids.push_back(text_in(job["job_id"]));
  if (std::ranges::count(ids, id) == 0) ids.insert(ids.begin(), id);
  Array attempts;
  for (const std::string& each : ids) {
    Result<Value> attempt = client.get(job_path(each));
    if (!attempt) return fail(attempt.error());
    attempts.push_back(*std::move(attempt));
  }
  return attempts;
}

Result<Value> submit_older_restart(P2PClient& client, const Value& body) {
  if (!body["wait_jobs"].is_null())
    return fail(Errc::conflict,
                "--wait-jobs: the coordinator runs an earlier release, which lacks it; nothing was changed");
  Result<Value> job =
      body["reboot"].is_null() ? submit_older_upgrade(client, body) : submit_older_reboot(client, body);
  if (!job || body["upgrade"]["action"] == Value("finish")) return job;
  Value warnings = (*job)["warnings"].is_array() ? (*job)["warnings"] : Value::array();
  warnings.push_back(
      "the coordinator runs an earlier release, so machines may restart without checking for locks, other "
      "jobs and invalid settings");
  return job->set("warnings", std::move(warnings));
}

}  // namespace

bool is_unknown_member(const Error& error) {
  return error.code() == Errc::invalid_request && error.message().starts_with("unknown member");
}

bool lacks_acceptance(const Error& error) {
  return is_unknown_member(error) && error.message().ends_with(" accept");
}

Result<Value> without_acceptance(Value body) {
  const Result<Acceptance> accepted = Acceptance::read(std::as_const(body)["accept"]);
  if (!accepted) return fail(accepted.error());
  const bool names_service = accepted->text().contains("outage:") && !accepted->covers(Risk::Kind::outage);
  if (names_service || accepted->empty())
    return fail(
        Errc::conflict,
        "--accept: the coordinator runs an earlier release, which cannot accept an outage for one service "
        "alone; upgrade it, or use --accept outage");
  std::erase_if(body.make_object(), [](const Member& member) { return member.first == "accept"; });
  if (accepted->covers(Risk::Kind::cluster)) body.set("allow_outage", true);
  return body;
}

Result<Value> submit_to_older_node(P2PClient& client, const Value& body) {
  for (const auto& [member, option] : {std::pair{"keep_available", "--keep-available"},
                                       {"ignore_services", "--ignore-services"},
                                       {"in", "--in"}})
    if (!body[member].is_null())
      return fail(Errc::conflict,
                  std::string(option) +
                      ": the coordinator runs an earlier release, which lacks it; nothing was changed");
  for (const std::string kind : {"patch", "config", "runbook"})
    if (!body[kind].is_null())
      return fail(Errc::invalid_request,
                  kind + ": the node that you are connected to runs an earlier release, which lacks " + kind +
                      " jobs",
                  Value{{"hint", "nothing was started; upgrade the cluster first with p2p_admin upgrade"}});
  client.set_timeout(time_for_request);
  if (!body["upgrade"].is_null() || !body["reboot"].is_null()) return submit_older_restart(client, body);
  if (!body["unit"].is_null() && body["dry_run"] == Value(true)) return plan_older_unit(body);
  return post_older_form(client, body, false);
}

Result<Value> retry_on_older_node(P2PClient& client, const std::string& id, const Value& options) {
  const Result<Value> job = client.get(job_path(id) + "?request=1");
  if (!job) return fail(job.error());
  if (!(*job)["request"].is_object())
    return fail(
        Errc::invalid_request,
        fmt::format("jobs retry: the node that you are connected to ({}) or the one that stores the job ({}) "
                    "runs an earlier release, which cannot retry jobs; upgrade p2p_admin there",
                    client.address(), cell_text((*job)["node_id"])));
  const std::string first = (*job)["retry_of"].get<std::string>(id);
  const Result<Array> attempts = fetch_attempts(client, first, id);
  Result<RetryNodes> open = attempts ? nodes_to_retry(read_job_summaries(*attempts)) : fail(attempts.error());
  if (!open) return fail(open.error());
  if (options["unknown"] == Value(true))
    std::ranges::copy(std::exchange(open->unknown, {}), std::back_inserter(open->again));
  if (const Value& among = options["nodes"]; among.is_array())
    std::erase_if(open->again, [&](const std::string& node) {
      return std::ranges::count(among.as_array(), Value(node)) == 0;
    });
  Value request = (*job)["request"];
  request.set("retry_of", first).set("select", selection_of(open->again));
  Value body = request;
  std::erase_if(body.make_object(), [](const Member& member) { return member.first == "env"; });
  for (const char* member : {"env", "dry_run", "keep_available", "ignore_services"})
    if (!options[member].is_null()) body.set(member, options[member]);
  Result<Value> retry = Value{{"job_id", nullptr}, {"total_count", 0}, {"nodes", Value::array()}};
  if (!open->again.empty()) retry = submit_to_older_node(client, body);
  if (!retry) return retry;
  if (options["dry_run"] == Value(true)) retry->set("request", std::move(request));
  return retry->set("left_unknown", string_array(open->unknown));
}

Result<bool> can_run_unit_job(P2PClient& client, const Value& body) {
  const Result<NodeRows> rows = cluster_rows(client);
  if (rows)
    return std::ranges::none_of(*rows, [](const NodeRow& row) {
      return (row.is_self || row.is_coordinator()) && !row.is_off() && row.level() < job_planning_level;
    });
  if (rows.error().code() != Errc::forbidden) return fail(rows.error());
  // An older node refuses a token for units before it reads the request.
  const Result<Value> plan = client.post("/jobs", Value(body).set("dry_run", true));
  return plan || !(is_unknown_member(plan.error()) || plan.error().code() == Errc::forbidden);
}

Value batches_of_plan(const Value& plan) {
  if (plan["batches"].is_array()) return plan["batches"];
  JobRecord job;
  job.spec.batch = Batch{plan["batch_size"].get<std::uint32_t>()};
  (void)read_job_texts(plan, "first", job.spec.first);
  for (const Value& row : plan["nodes"].as_array())
    if (row["status"] == Value("waiting") && row["offline"].is_null())
      job.nodes.push_back({.id = text_in(row["node_id"]),
                           .goes_alone = row["beside_job"] == Value(true) || row["node_id"] == plan["last"]});
  const Value planned = to_response(plan_document(job));
  return planned["batches"];
}

std::size_t changed_by_rollback(const Value& job) {
  if (!job["changed_count"].is_null()) return job["changed_count"].get<std::size_t>();
  JobRecord record;
  record.spec.work = UpgradeJob{.action = "rollback"};
  for (const Value& row : job["nodes"].as_array())
    record.nodes.push_back({.id = text_in(row["node_id"]), .last_line = text_in(row["last_line"])});
  return static_cast<std::size_t>(record.description().changed_count.value_or(0));
}

}  // namespace p2p
