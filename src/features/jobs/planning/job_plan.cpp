#include "jobs/planning/job_plan.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "fleet/broadcast_options.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/restarts/restart_findings.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "model/value_text.hpp"
#include "service_layer/lists/selection.hpp"

namespace p2p {
namespace {

std::vector<std::vector<std::string>> planned_batches(const JobRecord& job) {
  std::vector<std::vector<std::string>> batches;
  const auto can_start = [](const JobNode& node) { return !node.has_ended() && !node.is_awaited(); };
  std::vector<std::string> first;
  for (const std::string& id : job.spec.first) {
    const auto node = std::ranges::find(job.nodes, id, &JobNode::id);
    if (node == job.nodes.end() || !can_start(*node) || std::ranges::count(first, id) > 0) continue;
    first.push_back(id);
    batches.push_back({id});
  }
  const std::size_t size = job.batch_size();
  std::size_t room = 0;
  for (const JobNode& node : job.nodes) {
    if (!can_start(node) || std::ranges::count(first, node.id) > 0) continue;
    if (room == 0 || node.goes_alone) {
      batches.emplace_back();
      room = node.goes_alone ? 1 : size;
    }
    batches.back().push_back(node.id);
    --room;
  }
  return batches;
}

}  // namespace

Result<std::vector<std::string>> select_job_nodes(const JobSpec& spec, const NodeRows& rows) {
  return selected_node_ids(spec.select, rows);
}

Result<std::vector<std::string>> within_runbook(const JobSpec& spec, std::vector<std::string> nodes,
                                                const NodeRows& rows) {
  Result<std::vector<std::string>> own = select_job_nodes({.select = spec.runbook.select}, rows);
  if (!own) return own;
  const NodeSelector wanted = read_selector(spec.select).value_or(NodeSelector()).resolved(rows);
  if (wanted.empty()) return own;
  const std::set<std::string> allowed(own->begin(), own->end()), chosen(nodes.begin(), nodes.end());
  std::vector<std::string> outside = spec.retry_of.empty() ? wanted.exact_ids() : nodes;
  std::erase_if(outside, [&](const std::string& id) { return allowed.contains(id) || !chosen.contains(id); });
  std::erase_if(nodes, [&](const std::string& id) { return !allowed.contains(id); });
  if (outside.empty() && !nodes.empty()) return nodes;
  return fail(outside.empty() ? Errc::node_not_found : Errc::invalid_params,
              "runbook " + spec.runbook.name + ": it does not select " +
                  (outside.empty() ? "any of these machines" : names_text(outside, 10)),
              Value{{"hint", "choose among " + names_text(*own, 10)}});
}

Value selection_of(const std::vector<std::string>& nodes) {
  return Value{{nodes.size() <= NodeSelector::max_terms ? "nodes" : "among", string_array(nodes)}};
}

JobRecord plan_job(JobSpec spec, const std::vector<std::string>& nodes, const JobMachines& machines) {
  JobRecord job;
  job.node_id = machines.self();
  job.spec = std::move(spec);
  for (const std::string& id : nodes) {
    JobNode& node = job.nodes.emplace_back(JobNode{.id = id, .protocol_level = machines[id].protocol_level});
    const std::string& status = machines[id].off_status;
    if (!status.empty() && job.spec.wait_offline) {
      node.absence = Absence::off;
    } else if (!status.empty()) {
      node.leave_out(JobNodeStatus::unreachable, "not run: the machine is off (" + status + ')');
      node.certainty = Certainty::was_off;
    }
  }
  if (traits_of(job.spec).restarts_nodes) order_for_restart(job.nodes, machines);
  return job;
}

JobPlan plan_document(const JobRecord& job) {
  JobPlan plan{.command = job.text(),
               .total_count = job.nodes.size(),
               .batch_size = job.batch_size(),
               .batches = planned_batches(job),
               .request = job.shown_request(),
               .work = job.description()};
  plan.remarks.warnings.emplace();
  if (job.spec.max_failures) plan.max_failures = job.spec.max_failures->limit(job.reachable_count());
  for (const JobNode& each : job.nodes) plan.nodes.push_back(each.row());
  if (!job.nodes.empty() && job.nodes.back().goes_alone && job.nodes.back().id == job.node_id &&
      std::ranges::count(job.spec.first, job.node_id) == 0)
    plan.last = job.node_id;
  return plan;
}

/// An attempt that did not run on a node says nothing new about it, and a success is final.
Result<RetryNodes> nodes_to_retry(std::span<const JobSummary> attempts) {
  std::map<std::string, std::string> outcomes;
  const auto note = [&](const std::string& id, const std::string& outcome) {
    if (std::string& known = outcomes[id]; known != "ok" && outcome != "not_run") known = outcome;
  };
  std::uint64_t next_attempt = 0;
  for (const JobSummary& job : attempts) {
    if (const std::string& id = job.id; job.is_running())
      return fail(Errc::conflict, "jobs retry: job " + id + " is still running",
                  Value{{"job_id", id}, {"hint", "wait for it to finish: p2p_admin jobs attach " + id}});
    // They stand in for attempts that are missing here. Those that are here may have learnt more since.
    if (job.attempt != next_attempt)
      for (const auto& [id, outcome] : job.earlier_outcomes) note(id, outcome);
    for (const JobNodeRow& node : job.nodes) note(node.id, node.outcome.value_or(""));
    next_attempt = job.attempt + 1;
  }
  RetryNodes nodes;
  for (const auto& [id, outcome] : outcomes)
    (outcome == "ok" ? nodes.succeeded : outcome == "unknown" ? nodes.unknown : nodes.again).push_back(id);
  return nodes;
}

}  // namespace p2p
