#include "deploy/plans/update_gap.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>

#include "deploy/plans/program_plan.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// `program` is null for other services. Without an old version, only later updates have the gap.
std::string one_batch_gap(const Deployment& next, const ProgramFacts* program, bool is_single,
                          bool has_old_version) {
  if (next.is_exclusive())
    return next.service + " is unavailable during each update, because it is exclusive";
  // Neither another port nor a copy with other data would help.
  const bool has_automatic_port = program != nullptr && program->has_port && program->fixed_port == 0;
  if (next.is_stateful() || has_automatic_port || (!next.is_stateless() && !next.data_nodes.empty()))
    return next.service + (next.is_stateful() ? " is stateful" : " uses its data folder") +
           ", so its old version stops before the new one starts, and " +
           (is_single ? "each update leaves a gap"
                      : "updating all copies at once leaves a gap; to avoid that, use a smaller --batch");
  const bool has_port = program != nullptr && program->has_port;
  const char* cause = "reload = \"stop-first\"";
  if (program != nullptr) cause = has_port ? "a fixed port" : "no port";
  const char* const other_port = has_port ? "port = \"auto\" or " : "";
  if (!has_old_version)
    return fmt::format(
        "{} has {} and a single copy, so each later update leaves a gap; to avoid that, use {}a second copy",
        next.service, cause, other_port);
  return fmt::format(
      "{} has {}, so its old version stops before the new one starts, and {} leaves a gap; "
      "to avoid that, use {}{}",
      next.service, cause, is_single ? "updating its only copy" : "updating all copies at once", other_port,
      is_single ? "a second copy" : "a smaller --batch");
}

/// Null unless the change restarts the node's copy. Undoing a rollout concerns only the nodes that it has reached.
const RolloutNode* restarted_part(const Rollout& rollout, const std::string& node) {
  return rollout.is_rolling_back && !rollout.has_reached(node) ? nullptr : rollout.find(node);
}

/// The ready copies, if one batch stops them all while no other copy can take over. One that is merely not ready can,
/// since it is updated first.
std::vector<std::string> last_ready_copies(const Deployment& next, const FleetNodes& fleet) {
  const bool must_be_direct = needs_direct_nodes(next, fleet);
  std::vector<std::string> ready;
  std::set<std::size_t> steps;
  for (const FleetNode& node : fleet) {
    const bool is_leaving = node.row.state == "draining" || node.claim == FleetNode::Claim::down;
    if (node.is_off || node.is_silent || is_leaving || (must_be_direct && node.row.dials_out)) continue;
    const RolloutNode* const planned = restarted_part(next.rollout, node.id);
    if (planned != nullptr) steps.insert(planned->step);
    if (!next.is_placed_on(node.row) || !node.has_ready(next.service)) continue;
    if (planned == nullptr) return {};
    ready.push_back(node.id);
  }
  return steps.size() == 1 ? ready : std::vector<std::string>();
}

bool is_in_one_batch(const Deployment& next, const FleetNodes& fleet) {
  const auto holders = std::ranges::count_if(
      fleet, [&](const FleetNode& node) { return node.is_expected() && next.is_placed_on(node.row); });
  return next.rollout.steps == 1 && next.rollout.nodes.size() >= static_cast<std::size_t>(holders);
}

/// Nodes that share a services folder are always updated together, so they count as one copy.
bool has_several_copies(const Deployment& next, const FleetNodes& fleet) {
  std::set<std::string_view> places;
  for (const FleetNode& node : fleet)
    if (node.is_expected() && !node.row.is_roaming &&
        (next.select.matches(node.row) || next.canaries.contains(node.id)))
      places.insert(node.folder.empty() ? node.id : node.folder);
  return places.size() > 1 && !next.is_exclusive();
}

}  // namespace

std::optional<UpdateGap> update_gap(const Deployment* current, const Deployment& next,
                                    const FleetNodes& fleet) {
  const Rollout& rollout = next.rollout;
  const std::string& package = rollout.is_rolling_back ? next.package : rollout.package;
  if (package.empty() || !next.stops_first(package)) return std::nullopt;
  const auto found = next.programs.find(package);
  const ProgramFacts* const program = found != next.programs.end() ? &found->second : nullptr;
  const bool is_first = current == nullptr || current->package.empty();
  const bool is_single = rollout.nodes.size() == 1;
  const auto gets_other_version = [&](const RolloutNode& node) {
    const FleetNode* const known = find_node(fleet, node.id);
    const std::string installed = known != nullptr ? known->installed(next.service) : "";
    return !installed.empty() && installed != package;
  };
  // The first deployment of a program also tells of its later updates, since a setting can avoid their gaps.
  if (program == nullptr && std::ranges::none_of(rollout.nodes, gets_other_version)) return std::nullopt;
  const auto stops_ready_copy = [&](const RolloutNode& node) {
    return gets_other_version(node) && find_node(fleet, node.id)->has_ready(next.service);
  };
  const std::vector<std::string> last = last_ready_copies(next, fleet);
  const bool is_risk = !last.empty() && has_several_copies(next, fleet) &&
                       std::ranges::any_of(rollout.nodes, stops_ready_copy);
  // A smaller batch does not help while the other copies are off.
  const bool lacks_others = is_risk && rollout.count(RolloutNode::Outcome::open) == 1;
  if (is_in_one_batch(next, fleet) && (is_single || !is_first) && !lacks_others)
    return UpdateGap{one_batch_gap(next, program, is_single, !is_first), is_risk};
  if (last.empty()) return std::nullopt;
  return UpdateGap{
      fmt::format("{} can serve only from {} at present, where its old version stops before the new one "
                  "starts; to avoid a gap, wait until another copy is ready",
                  next.service, names_text(last)),
      is_risk};
}

}  // namespace p2p
