#include "deploy/plans/plan_nodes.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/placement/placement.hpp"
#include "deploy/plans/inherited_copies.hpp"
#include "deploy/plans/program_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {

std::vector<std::string> ids_of(const NodesInPlan& nodes,
                                const std::function<bool(const FleetNode&)>& is_meant) {
  std::vector<std::string> ids;
  for (const FleetNode* node : nodes)
    if (is_meant(*node)) ids.push_back(node->id);
  return ids;
}

Result<NodesInPlan> choose_holders(const Deployment& current, Deployment& next, const FleetNodes& fleet) {
  using State = CopySite::State;
  std::vector<CopySite> sites = sites_with_data(current, next, fleet);
  std::vector<std::string> ids;
  const bool must_be_direct = next.has_number() && needs_direct_nodes(next, fleet);
  for (const CopySite& site : sites) ids.push_back(site.id);
  const std::vector<std::string> staying = ids;
  for (const FleetNode& node : fleet) {
    if (!node.is_expected() || !next.candidates().matches(node.row)) continue;
    if (std::ranges::count(staying, node.id) > 0 || is_outdated_on(current, node.id)) continue;
    if (must_be_direct && node.row.dials_out) continue;
    ids.push_back(node.id);
    const bool holds = current.is_placed_on(node.row);
    if (holds || can_take_copy(node))
      sites.push_back(CopySite::of(node, next.service,
                                   !holds                ? State::free
                                   : can_take_copy(node) ? State::running
                                                         : State::lost));
  }
  if (next.has_number()) ids = place_copies(*next.copies, std::move(sites)).holders;
  if (ids.empty())
    return fail(
        Errc::conflict,
        "copies: every selected node is off, drained or runs an older p2p_admin; nothing was changed");
  NodesInPlan chosen;
  std::ranges::sort(ids);
  for (const std::string& id : ids)
    if (const FleetNode* const node = find_node(fleet, id)) chosen.push_back(node);  // or it is forgotten
  if (chosen.empty())
    return fail(
        Error(Errc::conflict, fmt::format("{}: its data is on {}, which is forgotten; nothing was changed",
                                          next.service, fmt::join(ids, ", ")))
            .with("hint", "p2p_admin status says how to start it on another machine"));
  next.select = selector_of_ids(std::move(ids));
  return chosen;
}

std::vector<RolloutNode> steps_for(NodesInPlan chosen, const Deployment& next, const Batch& batch) {
  const std::string& service = next.service;
  // The copies that serve go last, so that others can take over from them.
  if (next.stops_first() ||
      std::ranges::any_of(chosen, [&](const FleetNode* node) { return node->pins(next); }))
    std::ranges::sort(chosen, {},
                      [&](const FleetNode* node) { return std::pair(node->has_ready(service), node->id); });
  std::vector<NodeToPlan> nodes;
  for (const FleetNode* node : chosen) {
    const ServiceReport* const report = node->report(service);
    nodes.push_back({node->id, node->folder, report == nullptr ? "" : report->package, node->is_off,
                     node->row.is_roaming});
  }
  return plan_steps(nodes, batch);
}

void skip_disabled_copies(Deployment& next, const FleetNodes& fleet) {
  std::vector<RolloutNode*> disabled;
  bool can_be_tried = false;
  for (RolloutNode& part : next.rollout.nodes) {
    if (part.outcome != RolloutNode::Outcome::open) continue;
    const ServiceReport* const report = find_node(fleet, part.id)->report(next.service);
    if (report != nullptr && report->readiness() == Readiness::disabled)
      disabled.push_back(&part);
    else
      can_be_tried = true;
  }
  if (!can_be_tried) return;
  for (RolloutNode* part : disabled) {
    part->outcome = RolloutNode::Outcome::skipped;
    part->error = "it is disabled; the node starts the new version when it is enabled";
  }
}

std::vector<std::string> nodes_losing_service(const Deployment& current, Deployment next,
                                              const FleetNodes& fleet) {
  std::vector<std::string> ids;
  next.rollout = {.status = RolloutStatus::done};
  if (current.package.empty() && !current.is_rolling()) {
    for (const std::string& id : inherited_holders(current, fleet))
      if (find_node(fleet, id)->wanted(next).kind == Wanted::Kind::nothing) ids.push_back(id);
    return ids;
  }
  for (const FleetNode& node : fleet) {
    const bool is_known = !node.is_off && node.report(current.service) != nullptr;
    const bool was_selected = current.before && current.before->select.matches(node.row);
    const bool may_have_it = was_selected || node.wanted(current).kind == Wanted::Kind::package;
    const bool has_it = !node.installed(current.service).empty() || (!is_known && may_have_it);
    if (node.is_expected() && has_it && node.wanted(next).kind == Wanted::Kind::nothing)
      ids.push_back(node.id);
  }
  return ids;
}

Result<void> check_can_be_tried(const Deployment& next, bool is_canary, const NodesInPlan& chosen,
                                const FleetNodes& fleet) {
  const auto is_usable = [](const FleetNode* node) { return !node->is_off && !node->is_unsuitable; };
  if (std::ranges::any_of(chosen, is_usable)) return {};
  const std::string why =
      chosen.empty() ? "none of the selected nodes exists any more"
                     : fmt::format("every selected node is off{} ({})",
                                   std::ranges::all_of(chosen, &FleetNode::is_off) ? "" : " or too old",
                                   fmt::join(ids_of(chosen, [](const FleetNode&) { return true; }), ", "));
  if (is_canary)
    return fail(Error(Errc::conflict, "canary: " + why + ", so nothing would be tested; nothing was changed")
                    .with("hint", "select a live node"));
  std::vector<std::string> live = next.rollout.removes;
  std::erase_if(live, [&](const std::string& id) { return find_node(fleet, id)->is_off; });
  if (live.empty()) return {};
  return fail(
      Error(Errc::conflict, fmt::format("{}: {}, and {} would lose the service; nothing was changed",
                                        next.service, why, fmt::join(live, ", ")))
          .with("hint",
                "start a selected node or deploy to a live one; to remove the service: p2p_admin deploy rm " +
                    next.service));
}

}  // namespace p2p
