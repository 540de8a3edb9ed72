#include "deploy/plans/rollback_plan.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/package.hpp"
#include "deploy/plans/deployment_risks.hpp"
#include "deploy/plans/plan_nodes.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/rollouts/rollback_steps.hpp"
#include "deploy/rollouts/rollout.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds longest_rollback_watch{10'000};

/// Lets the nodes of a rollout that is being undone return in other batches. Copies that do not work go first.
void regroup_return(Deployment& next, const Batch& batch, const FleetNodes& fleet) {
  Rollout& rollout = next.rollout;
  NodesInPlan reached;
  for (const FleetNode& node : fleet)
    if (rollout.has_reached(node.id) && !node.is_off) reached.push_back(&node);
  std::ranges::sort(reached, {}, [&](const FleetNode* node) {
    const bool works =
        node->has_ready(next.service) && node->report(next.service)->state == ServiceState::running;
    return std::tuple(works, rollout.step - rollout.find(node->id)->step, node->id);
  });
  std::vector<NodeToPlan> nodes;
  for (const FleetNode* node : reached) nodes.push_back({.id = node->id, .folder = node->folder});
  set_return_order(rollout, plan_steps(nodes, batch));
  rollout.kept_steps = rollout.step - 1;
}

/// Undoes the rollout that is running or has stopped.
Deployment plan_stop(const Deployment& current, const DeploymentRollback& request, const FleetNodes& fleet,
                     const Author& author) {
  Deployment next = current;
  roll_back(next, "by " + author.by);
  next.rollout.is_undone_by_user = true;
  if (request.batch) regroup_return(next, *request.batch, fleet);
  if (request.max_failures)
    next.rollout.max_failures = request.max_failures->limit(next.rollout.nodes.size());
  for (const FleetNode& node : fleet) {
    const RolloutNode* const planned = current.rollout.find(node.id);
    if (planned != nullptr && planned->step <= current.rollout.step && planned->before.empty() &&
        node.wanted(next).kind == Wanted::Kind::own_before)
      next.rollout.removes.push_back(node.id);
  }
  return next;
}

bool is_unfinished_rollout(const Deployment& current) {
  return current.is_rolling() || current.rollout.status == RolloutStatus::failed;
}

/// Whether the last change was a rollback that is running or complete. Repeating it must not undo a version that nobody has
/// rejected:
///
///  1. Version 3 fails, and the nodes return to version 2 by themselves.
///  2. The pipeline sees the failure, and runs `deploy rollback`. That would bring version 1.
///
/// One that has stopped halfway, or has left working copies as canaries, can be continued.
bool has_just_rolled_back(const Deployment& current) {
  const Rollout& rollout = current.rollout;
  if (rollout.status == RolloutStatus::rolled_back)
    return rollout.kept_nodes.empty() || current.canaries.empty();
  return rollout.is_rolling_back || (rollout.is_rollback && rollout.status != RolloutStatus::failed);
}

Error repeated_rollback(const Deployment& current) {
  const std::string& service = current.service;
  if (current.is_rolling())
    return Error(Errc::conflict, service + " is already being rolled back")
        .with("reason", "rolled_back")
        .with("hint", "follow it with p2p_admin deploy watch " + service);
  const std::vector<std::string> targets = rollback_targets(current);
  return Error(Errc::conflict,
               fmt::format("{} has already been rolled back{}{}; nothing was changed", service,
                           current.package.empty() ? "" : " to ", short_hash(current.package)))
      .with("reason", "rolled_back")
      .with("hint", targets.empty() ? std::string("no earlier version is kept")
                                    : fmt::format("to go back further: p2p_admin deploy rollback {} --to {}",
                                                  service, short_hash(targets.front())));
}

/// The whole hash of the version that begins with `to`.
Result<std::string> find_rollback_target(const Deployment& current, const std::string& to) {
  std::vector<std::string> found, names;
  for (const std::string& package : rollback_targets(current)) {
    if (package.starts_with(to)) found.push_back(package);
    names.emplace_back(short_hash(package));
  }
  if (found.size() == 1) return found.front();
  if (!found.empty())
    return fail(Errc::conflict,
                fmt::format("to (--to): several versions begin with {}; give more digits", to));
  const char* why = "is not among the versions that are kept";
  if (is_unfinished_rollout(current))
    why = "cannot be restored before the unfinished rollout is undone";
  else if (current.package.starts_with(to))
    why = "is already deployed";
  return fail(Error(Errc::conflict, fmt::format("{} {} {}", current.service, short_hash(to), why))
                  .with("hint", names.empty() ? "p2p_admin deploy ls " + current.service
                                              : fmt::format("it can return to {}", fmt::join(names, ", "))));
}

/// `target`: a package of `history`, or empty for its first release.
Result<void> restore_previous_release(const Deployment& current, const std::string& target, Deployment& next,
                                      const FleetNodes& fleet) {
  if (current.history.empty())
    return fail(Error(Errc::conflict, "no previous version of " + current.service + " is known")
                    .with("hint", "p2p_admin deploy rm " + current.service + " removes it from all nodes"));
  const auto chosen = target.empty()
                          ? current.history.begin()
                          : std::ranges::find(current.history, target, &Deployment::Release::package);
  const Deployment::Release& previous = *chosen;
  next.package = previous.package;
  next.select = previous.select;
  next.by_labels = previous.by_labels;
  next.copies = previous.copies;
  next.asked = previous.asked;
  if (next.copies && current.is_exclusive()) next.copies->set_failover(current.failover().setting);
  if (auto held = next.copies ? choose_holders(current, next, fleet) : NodesInPlan(); !held)
    return fail(held.error());
  next.history.assign(chosen + 1, current.history.end());
  // --replace was given for the nodes of the current selection.
  next.replace = current.replace && selector_value(next.select) == selector_value(current.select);
  return {};
}

/// That of the last deployment. For a service that stops first, it is at most the default of `deploy`.
Batch default_rollback_batch(const Deployment& current, const Deployment& next, std::size_t live) {
  const Batch usual = DeploymentRequest().batch, last = current.rollout.batch.value_or(usual);
  const bool stops_first = current.stops_first() || next.stops_first();
  return stops_first && usual.resolve(live) < last.resolve(live) ? usual : last;
}

/// A failure stops a rollback, so that the copies of later batches continue to serve. If there are none to protect, it tries
/// all nodes.
std::size_t tolerated_failures(const Deployment& next, const NodesInPlan& chosen, std::size_t requested) {
  const auto is_later = [](const RolloutNode& node) { return node.step > 1; };
  const auto is_ready = [&](const FleetNode* node) { return node->has_ready(next.service); };
  if (std::ranges::none_of(next.rollout.nodes, is_later) || std::ranges::none_of(chosen, is_ready))
    return chosen.size();
  return requested;
}

}  // namespace

bool can_roll_back(const Deployment& current) {
  return !has_just_rolled_back(current) &&
         (is_unfinished_rollout(current) || !current.canaries.empty() || !current.history.empty());
}

std::vector<std::string> rollback_targets(const Deployment& current) {
  if (current.rollout.is_rolling_back) return {};
  if (is_unfinished_rollout(current)) {
    if (!current.before || current.before->package.empty()) return {};
    return {current.before->package};
  }
  std::vector<std::string> packages = current.previous();
  if (!current.canaries.empty() && !current.package.empty())
    packages.insert(packages.begin(), current.package);
  return packages;
}

std::optional<std::string> discarded_versions_note(const Deployment* current, const Deployment& next) {
  if (current == nullptr || !next.rollout.is_rollback || next.rollout.is_rolling_back) return std::nullopt;
  const std::vector<std::string> remaining = next.previous();
  const auto is_discarded = [&](const std::string& package) {
    return package != next.package && std::ranges::count(remaining, package) == 0;
  };
  std::vector<std::string> names;
  for (const std::string& package : current->previous())
    if (is_discarded(package)) names.emplace_back(short_hash(package));
  if (names.empty()) return std::nullopt;  // every rollback discards the version that it undoes
  if (is_discarded(current->package)) names.emplace(names.begin(), short_hash(current->package));
  return fmt::format(
      "{}: the rollback to {} discards what was deployed after it: {}; to run such a version again, deploy "
      "its "
      "files",
      next.service, short_hash(next.package), fmt::join(names, ", "));
}

Result<Deployment> plan_rollback(const Deployment& current, const FleetNodes& fleet, const Author& author,
                                 const DeploymentRollback& request) {
  if (current.rollout.is_rolling_back || (request.to.empty() && has_just_rolled_back(current)))
    return fail(repeated_rollback(current));
  const Result<std::string> target =
      request.to.empty() ? Result<std::string>("") : find_rollback_target(current, request.to);
  if (!target) return fail(target.error());
  const bool has_stopped = current.rollout.status == RolloutStatus::failed;
  const bool is_resumed = has_stopped && current.rollout.is_rollback && target->empty();
  if (current.is_rolling() || (has_stopped && !is_resumed)) return plan_stop(current, request, fleet, author);
  Deployment::Canaries canaries = is_resumed && current.before ? current.before->canaries : current.canaries;
  if (!target->empty() && *target != current.package)
    canaries.clear();  // all nodes return, and not only these
  Deployment next = current;
  next.canaries.clear();
  next.replace_on.clear();
  if (canaries.empty() && !is_resumed)
    if (auto restored = restore_previous_release(current, *target, next, fleet); !restored)
      return fail(restored.error());
  next.by = author.by;
  next.at = author.at;
  NodesInPlan chosen;
  for (const FleetNode& node : fleet)
    if (node.is_expected() && next.select.matches(node.row) &&
        (canaries.empty() || canaries.contains(node.id)))
      chosen.push_back(&node);
  const auto live = static_cast<std::size_t>(std::ranges::count(chosen, false, &FleetNode::is_off));
  next.rollout = {
      .healthy_for = std::clamp(current.rollout.healthy_for, Rollout::one_check, longest_rollback_watch),
      .may_roll_back = false,
      .nodes = steps_for(chosen, next, request.batch.value_or(default_rollback_batch(current, next, live))),
      .removes = nodes_losing_service(current, next, fleet),
      .batch = current.rollout.batch,
      .is_rollback = true};
  if (const std::vector<std::string> drained = drained_successors(next, fleet); !drained.empty())
    return fail(Errc::conflict, fmt::format("{} would return only to drained machines ({}), and get no "
                                            "calls; first run `p2p_admin resume {}`",
                                            next.service, names_text(drained), drained.front()));
  skip_disabled_copies(next, fleet);
  next.rollout.max_failures =
      tolerated_failures(next, chosen, request.max_failures.value_or(Batch()).limit(live));
  // Undoing canaries leaves the deployment's own nodes as they are.
  if (auto checked = canaries.empty() ? check_can_be_tried(next, false, chosen, fleet) : Result<void>();
      !checked)
    return fail(checked.error());
  std::vector<Deployment::Release> older = next.history;
  next = begin_rollout(&current, std::move(next));
  next.history = std::move(older);  // a further rollback continues from there
  if (auto checked = check_copies_have_data(current, next, fleet); !checked) return fail(checked.error());
  if (auto checked = check_no_data_is_left(current, next, fleet); !checked) return fail(checked.error());
  return next;
}

}  // namespace p2p
