#include "jobs/planning/service_nodes.hpp"

#include <algorithm>
#include <set>

#include "fleet/broadcast_options.hpp"
#include "fleet/service_machine.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// The live nodes that announce the service, which includes copies that were installed by hand.
std::set<std::string> nodes_announcing(const std::string& service, const NodeRows& rows) {
  std::set<std::string> ids;
  for (const NodeRow& row : rows)
    if (!row.is_off() && std::ranges::count(row.services, service) > 0) ids.insert(row.id);
  return ids;
}

}  // namespace

bool needs_one_service_node(const JobSpec& spec) {
  if (traits_of(spec).service.empty()) return false;
  const Result<NodeSelector> select =
      read_targets(spec.runbook.name.empty() ? spec.select : spec.runbook.select);
  return select && select->empty();
}

Result<std::vector<std::string>> one_service_node(const JobSpec& spec,
                                                  const std::vector<std::string>& selected,
                                                  const NodeRows& rows, const Availability& copies) {
  const std::string service = traits_of(spec).service;
  if (deployed_copies(copies, service) == nullptr)
    for (const std::string& id : nodes_announcing(service, rows))
      if (std::ranges::count(selected, id) > 0) return std::vector{id};
  const Result<std::string> node = machine_with_service(copies, service, selected);
  if (!node) return fail(node.error());
  return std::vector{*node};
}

bool may_fill_lost_data(const JobSpec& spec, const std::string& node) {
  if (traits_of(spec).service.empty() || !spec.runbook.name.empty()) return false;
  const Result<NodeSelector> select = read_targets(spec.select);
  return select && std::ranges::count(select->exact_ids(), node) > 0;
}

std::vector<std::string> lost_data_warnings(const JobRecord& job, const Availability& copies) {
  const ServiceCopies* const deployed = deployed_copies(copies, traits_of(job.spec).service);
  if (deployed == nullptr) return {};
  std::vector<std::string> warnings;
  for (const KnownCopy& copy : deployed->copies)
    if (copy.awaits_data && may_fill_lost_data(job.spec, copy.node))
      warnings.push_back(deployed->service + ": its data is missing on " + copy.node +
                         "; any file in DATA_DIR lets the copy start");
  return warnings;
}

void leave_out_nodes_without_service(JobRecord& job, const NodeRows& rows, const Availability& copies) {
  const std::string service = traits_of(job.spec).service;
  const ServiceCopies* const deployed = deployed_copies(copies, service);
  const std::set<std::string> announcing = nodes_announcing(service, rows);
  const auto obstacle_on = [&](const std::string& id) -> std::string {
    if (deployed == nullptr) return {};
    const auto copy = std::ranges::find(deployed->copies, id, &KnownCopy::node);
    if (copy == deployed->copies.end())
      return announcing.contains(id) ? "" : service + " is not deployed to this machine";
    // This lets the plan show it. The node checks again when the command starts.
    if (copy->awaits_data && !may_fill_lost_data(job.spec, id))
      return "the data of " + service + " is missing on this machine; see `p2p_admin status`";
    return {};
  };
  for (JobNode& node : job.nodes) {
    if (node.has_ended()) continue;
    if (const std::string obstacle = obstacle_on(node.id); !obstacle.empty()) {
      node.absence = Absence::none;
      node.leave_out(JobNodeStatus::failed, "not run: " + obstacle);
    }
  }
}

}  // namespace p2p
