#include "jobs/planning/service_nodes.hpp"

#include <algorithm>
#include <set>

#include "fleet/broadcast_options.hpp"
#include "fleet/service_machine.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "model/protocol_level.hpp"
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

Result<void> check_service_nodes(JobRecord& job, const NodeRows& rows, const JobMachines& machines,
                                 const Availability& copies) {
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
  std::set<std::string> older;
  const auto note_release = [&](const JobMachine& machine) {
    if (machine.is_up && machine.protocol_level < in_service_level) older.insert(machine.id);
  };
  for (JobNode& node : job.nodes) {
    if (node.has_ended()) continue;
    if (const std::string obstacle = obstacle_on(node.id); !obstacle.empty()) {
      node.absence = Absence::none;
      node.leave_out(JobNodeStatus::failed, "not run: " + obstacle);
    } else {
      note_release(machines[node.id]);
    }
  }
  // For a runbook they were checked when it was saved. A later downgrade of one should not cost the nightly dump.
  for (const std::string& id : machines.central())
    if (machines[id].is_coordinator && job.spec.runbook.name.empty()) note_release(machines[id]);
  if (older.empty()) return {};
  return fail(Errc::conflict,
              "in (--in): an earlier release, which lacks it, runs on " +
                  names_text({older.begin(), older.end()}, 10) + "; nothing was started",
              Value{{"hint", "upgrade first with p2p_admin upgrade"}});
}

}  // namespace p2p
