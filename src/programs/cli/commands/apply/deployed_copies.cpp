#include "cli/commands/apply/deployed_copies.hpp"

#include <algorithm>
#include <utility>

#include "cli/commands/deploy/deployment_lines.hpp"
#include "cli/output/cells.hpp"
#include "deploy/table/deployment.hpp"
#include "deploy/table/deployment_definition.hpp"

namespace p2p {

DeployedIds machines_matching(const NodeSelector& select, const ClusterModel& model) {
  const NodeSelector indexed = indexed_selector(select);
  DeployedIds ids;
  for (const NodeRow& row : model.machines)
    if ((row.in_inventory || !row.is_off()) && indexed.matches(row)) ids.push_back(row.id);
  return ids;
}

DeployedIds ids_without(const DeployedIds& ids, const DeployedIds& others) {
  DeployedIds rest;
  std::ranges::set_difference(ids, others, std::back_inserter(rest));
  return rest;
}

NodeSelector candidates_selector(const Value& page) {
  if (!page["definition"].is_object()) return {};
  return readable_part<DeployedSelector>(page["copies"].is_object() ? page["copies"]["select"]
                                                                    : page["select"])
      .select;
}

DeployedIds deployed_machines(const Value& page, const ClusterModel& model, bool or_may_get_it) {
  if (!page["definition"].is_object()) return {};
  return machines_matching(
      or_may_get_it ? candidates_selector(page) : readable_part<DeployedSelector>(page["select"]).select,
      model);
}

/// A brief page lists all live machines whose copy is not ready.
DeployedIds machines_with_ready_copy(const Value& page, const ClusterModel& now) {
  std::set<std::string> unready;
  for (std::size_t i = 0; i < page["nodes"].size(); ++i)
    if (const Value& node = page["nodes"][i]; node["ready"] != Value(true))
      unready.insert(string_or_empty(node["node_id"]));
  DeployedIds ready = deployed_machines(page, now, false);
  std::erase_if(
      ready, [&](const std::string& id) { return unready.contains(id) || now.find_machine(id)->is_off(); });
  return ready;
}

DeployedIds machines_with_disabled_copy(const Value& page) {
  DeployedIds ids;
  for (std::size_t i = 0; i < page["nodes"].size(); ++i)
    if (is_disabled_copy(page["nodes"][i])) ids.push_back(string_or_empty(page["nodes"][i]["node_id"]));
  std::ranges::sort(ids);
  return ids;
}

DeployedIds deselected_holders(const Value& page, const ClusterModel& now) {
  if (!page["copies"].is_object()) return {};
  return ids_without(deployed_machines(page, now, false), deployed_machines(page, now, true));
}

bool awaits_placement(const Value& page, const ClusterModel& now) {
  if (!page["copies"].is_object()) return false;
  if (!deselected_holders(page, now).empty()) return true;
  const DeployedIds holders = deployed_machines(page, now, false);
  const Value& wanted = page["copies"]["wanted"];
  if (wanted.kind() == Value::Kind::integer && std::cmp_greater_equal(holders.size(), wanted.as_int()))
    return false;
  return std::ranges::any_of(ids_without(deployed_machines(page, now, true), holders),
                             [&](const std::string& id) {
                               const NodeRow& machine = *now.find_machine(id);
                               return !machine.is_off() && machine.state != "draining";
                             });
}

bool has_starting_copy(const Value& page) {
  return page["nodes"].is_array() && std::ranges::any_of(page["nodes"].as_array(), [](const Value& node) {
           const Value& state = node["state"];
           return node["wanted"].is_string() && (state == Value("fetching") || state == Value("starting") ||
                                                 (state == Value("waiting") && node["error"].is_null()));
         });
}

}  // namespace p2p
