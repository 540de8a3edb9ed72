#include "deploy/releases/release_plan.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "deploy/releases/release_watch.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

bool is_released_version(const Deployment& current, const std::string& package) {
  if (current.rollout.step == 0 && current.rollout.package == package) return false;
  return !may_lack_release(current, package) && std::ranges::count(current.live_packages(), package) > 0;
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

bool is_recorded_holder(const Deployment& deployment, const std::string& id) {
  return deployment.had_data_on(id) && std::ranges::count(deployment.data_left_on, id) == 0 &&
         !deployment.was_moved_from(id);
}

bool has_recorded_holder(const Deployment& deployment) {
  return deployment.is_stateful() && std::ranges::any_of(deployment.data_nodes, [&](const std::string& id) {
           return is_recorded_holder(deployment, id);
         });
}

ReleaseSite release_site_in(const FleetNodes& fleet, const std::string& service, const std::string& id) {
  const FleetNode* const node = find_node(fleet, id);
  if (node == nullptr) return {.is_off = true, .is_silent = true};
  const ServiceReport* const report = node->report(service);
  return {.is_off = node->is_off,
          .is_silent = !node->responds(),
          .is_draining = node->drain != DrainStage::none,
          .is_roaming = node->row.is_roaming,
          .has_data = report != nullptr ? report->has_data : std::nullopt};
}

Error no_release_machine(const Deployment& next) {
  if (!has_recorded_holder(next))
    return Error(Errc::conflict, next.service + ": no node can run program.release; nothing was changed")
        .with("hint", "select a node that can hold a copy");
  return Error(Errc::conflict,
               next.service +
                   " is stateful, and no selected node has the data for program.release; nothing "
                   "was changed")
      .with("hint", "select one of the machines with its data: " + names_text(next.data_nodes));
}

}  // namespace

/// A version without facts was deployed before its package could be read. Learning them later does not release it:
///
///  1. Version 2 is deployed without facts. The nodes find its release command, and refuse it.
///  2. It is deployed again, now with facts. The command fails, and the table returns to what it had: version 2.
///  3. The nodes must still refuse it.
bool may_lack_release(const Deployment& deployment, const std::string& package) {
  const auto program = deployment.programs.find(package);
  return program == deployment.programs.end() || program->second.is_unreleased;
}

const RolloutNode* release_machine(const Deployment& deployment,
                                   const std::function<ReleaseSite(const std::string&)>& site_of) {
  const auto has_data = [&](const RolloutNode& part) {
    return is_recorded_holder(deployment, part.id) || site_of(part.id).has_data == true;
  };
  const bool needs_data =
      has_recorded_holder(deployment) ||
      (deployment.is_stateful() && std::ranges::any_of(deployment.rollout.nodes, has_data));
  const auto rank = [&](const RolloutNode& part) {
    const ReleaseSite site = site_of(part.id);
    return std::tuple(site.is_off, site.is_silent, needs_data && site.has_data == false,
                      part.outcome != RolloutNode::Outcome::open, site.is_draining, site.is_roaming,
                      part.before.empty());
  };
  const RolloutNode* best = nullptr;
  for (const RolloutNode& part : deployment.rollout.nodes)
    if ((!needs_data || has_data(part)) && (best == nullptr || rank(part) < rank(*best))) best = &part;
  return best;
}

std::string_view release_machines_text(const Deployment& deployment) {
  return has_recorded_holder(deployment) ? "every selected node with its data" : "every selected node";
}

Result<void> plan_release(const Deployment* current, Deployment& next, const FleetNodes& fleet) {
  const std::string& package = next.rollout.package;
  const auto program = next.programs.find(package);
  if (program == next.programs.end() || program->second.release.empty()) return {};
  if (current != nullptr && is_released_version(*current, package)) return {};
  if (auto checked = current != nullptr ? check_no_release_runs(*current) : Result<void>(); !checked)
    return checked;
  if (auto checked = check_exclusive_copy_stays(next, fleet); !checked) return checked;
  const RolloutNode* const machine =
      release_machine(next, [&](const std::string& id) { return release_site_in(fleet, next.service, id); });
  if (machine == nullptr) return fail(no_release_machine(next));
  program->second.is_unreleased = current == nullptr || may_lack_release(*current, package);
  next.release = ReleaseRun{.at = next.at,
                            .by = next.by,
                            .package = package,
                            .node = machine->id,
                            .command = program->second.release,
                            .timeout = program->second.release_timeout};
  next.rollout.step = 0;
  return {};
}

std::vector<std::string> release_warnings(const Deployment& next, const FleetNodes& fleet) {
  if (!next.awaits_release()) return {};
  std::vector<std::string> warnings;
  if (const FleetNode* const machine = find_node(fleet, next.release->node);
      machine != nullptr && machine->is_off)
    warnings.push_back(
        fmt::format("{} is off, so the rollout waits for one to run the release command, and is undone "
                    "after {}; to cancel it: p2p_admin deploy rollback {}",
                    release_machines_text(next),
                    text_of_duration(ReleaseWatch::time_to_prepare(*next.release)), next.service));
  const auto holds_copy = [&](const FleetNode& node) { return next.select.matches(node.row); };
  if (next.is_stateful() && std::ranges::count_if(fleet, holds_copy) > 1)
    warnings.push_back(fmt::format(
        "{} has several stateful copies, but its release command changes the DATA_DIR of only one, on "
        "{}; run it on the others with `p2p_admin run --in {} --node NODE`",
        next.service, next.release->node, next.service));
  return warnings;
}

}  // namespace p2p
