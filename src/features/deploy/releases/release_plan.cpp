#include "deploy/releases/release_plan.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "deploy/releases/release_watch.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// A version without facts was deployed before its package could be read, so its release command has not run.
bool is_released_version(const Deployment& current, const std::string& package) {
  if (current.rollout.step == 0 && current.rollout.package == package) return false;
  return current.programs.contains(package) && std::ranges::count(current.live_packages(), package) > 0;
}

Result<void> check_no_release_runs(const Deployment& current) {
  const ReleaseRun* const earlier = current.active_release();
  if (earlier == nullptr) return {};
  return fail(
      Error(Errc::conflict,
            fmt::format("{}: the release command of {} may still be running on {}; nothing was changed",
                        current.service, short_hash(earlier->package), earlier->node))
          .with("reason", "release_running")
          .with("hint", fmt::format("wait until {0} reports its end or its time limit has passed; if the "
                                    "machine is lost for good: p2p_admin forget {0}",
                                    earlier->node)));
}

/// A lease follows the new selection at once, so the copy would stop before the command has succeeded.
Result<void> check_exclusive_copy_stays(const Deployment& next, const FleetNodes& fleet) {
  if (!next.is_exclusive()) return {};
  for (const FleetNode& node : fleet)
    if (node.responds() && !node.installed(next.service).empty() && next.rollout.find(node.id) == nullptr &&
        std::ranges::count(next.rollout.removes, node.id) > 0)
      return fail(
          Error(Errc::conflict, fmt::format("{}: its copy on {} would stop before program.release has "
                                            "succeeded, because it is exclusive; nothing was changed",
                                            next.service, node.id))
              .with("hint", "move the running version first, and deploy the new one afterwards"));
  return {};
}

/// Prefers a machine that is likely to stay, and that has the service and so its data.
const FleetNode* release_machine(const Deployment& next, const FleetNodes& fleet) {
  const auto rank = [&](const FleetNode& node) {
    return std::tuple(
        node.is_off, !node.responds(), next.rollout.find(node.id)->outcome != RolloutNode::Outcome::open,
        node.drain != DrainStage::none, node.row.is_roaming, node.installed(next.service).empty());
  };
  const FleetNode* best = nullptr;
  for (const RolloutNode& part : next.rollout.nodes)
    if (const FleetNode* const node = find_node(fleet, part.id);
        node != nullptr && (best == nullptr || rank(*node) < rank(*best)))
      best = node;
  return best;
}

}  // namespace

Result<void> plan_release(const Deployment* current, Deployment& next, const FleetNodes& fleet) {
  const std::string& package = next.rollout.package;
  const auto program = next.programs.find(package);
  if (program == next.programs.end() || program->second.release.empty()) return {};
  if (current != nullptr && is_released_version(*current, package)) return {};
  if (auto checked = current != nullptr ? check_no_release_runs(*current) : Result<void>(); !checked)
    return checked;
  if (auto checked = check_exclusive_copy_stays(next, fleet); !checked) return checked;
  const FleetNode* const machine = release_machine(next, fleet);
  if (machine == nullptr)
    return fail(Error(Errc::conflict, next.service + ": no node can run program.release; nothing was changed")
                    .with("hint", "select a node that can hold a copy"));
  next.release = ReleaseRun{.at = next.at,
                            .by = next.by,
                            .package = package,
                            .node = machine->id,
                            .command = program->second.release,
                            .timeout = program->second.release_timeout};
  next.rollout.step = 0;
  return {};
}

std::optional<std::string> release_warning(const Deployment& next, const FleetNodes& fleet) {
  const FleetNode* const machine = next.awaits_release() ? find_node(fleet, next.release->node) : nullptr;
  if (machine == nullptr || !machine->is_off) return std::nullopt;
  return fmt::format(
      "every selected node is off, so the rollout waits for one to run the release command, and is undone "
      "after "
      "{}; to cancel it: p2p_admin deploy rollback {}",
      text_of_duration(ReleaseWatch::time_to_prepare(*next.release)), next.service);
}

}  // namespace p2p
