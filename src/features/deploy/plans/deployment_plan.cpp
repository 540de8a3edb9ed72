#include "deploy/plans/deployment_plan.hpp"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "archive/package.hpp"
#include "bridge/selector_checks.hpp"
#include "deploy/data/data_record.hpp"
#include "deploy/placement/placement.hpp"
#include "deploy/plans/inherited_copies.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/plans/plan_nodes.hpp"
#include "deploy/plans/program_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/releases/release_plan.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/table/deployment_definition.hpp"
#include "fleet/broadcast.hpp"
#include "hosting/settings/service_toml.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

NodeRows fleet_rows(const FleetNodes& fleet) {
  NodeRows rows;
  for (const FleetNode& node : fleet) rows.push_back(node.row);
  return rows;
}

/// A machine that is off and not in the inventory must be selected by its id or its status.
Result<NodesInPlan> choose(const Deployment* current, const DeploymentRequest& request,
                           const FleetNodes& fleet) {
  const NodeRows rows = fleet_rows(fleet);
  const Value stored = current != nullptr ? deployment_definition(*current) : Value();
  if (auto checked = check_exclusions(request.select, rows, exclusions_of(stored["select"])); !checked)
    return fail(checked.error());
  const NodeSelector select = request.select.resolved(rows);
  const std::vector<std::string> exact = select.exact_ids();
  for (const std::string& id : exact)
    if (find_node(fleet, id) == nullptr && !request.is_whole)
      return fail(Error(Errc::node_not_found, "no node " + id).with("hint", "p2p_admin nodes"));
  NodesInPlan chosen;
  for (const FleetNode& node : fleet) {
    const bool is_gone = node.row.is_off() && !node.is_expected();
    if (select.matches(node.row) &&
        (!is_gone || !select.status.empty() || std::ranges::count(exact, node.id) > 0))
      chosen.push_back(&node);
  }
  if (chosen.empty())
    return fail(
        Error(Errc::node_not_found, "no node matches; see p2p_admin nodes").with("reason", "no_match"));
  return chosen;
}

/// Unlike a request, a stored selection may name machines that have since been removed.
Result<NodesInPlan> choose_same(const Deployment* current, const std::string& service,
                                const FleetNodes& fleet) {
  if (current == nullptr || current->package.empty())
    return fail(Error(Errc::not_found, service + ": not deployed, so there is no selection to keep")
                    .with("hint", "select its nodes instead of using --same-nodes"));
  NodesInPlan chosen;
  for (const FleetNode& node : fleet)
    if (node.is_expected() && current->candidates().matches(node.row)) chosen.push_back(&node);
  if (chosen.empty())
    return fail(
        Error(Errc::node_not_found, service + ": no node matches its selection any more; select other nodes")
            .with("reason", "no_match"));
  return chosen;
}

/// Nodes that share a services folder cannot run different versions.
NodesInPlan with_neighbours(const NodesInPlan& chosen, const FleetNodes& fleet) {
  std::set<std::string_view> ids, folders;
  for (const FleetNode* node : chosen) {
    ids.insert(node->id);
    if (!node->folder.empty()) folders.insert(node->folder);
  }
  NodesInPlan all;
  for (const FleetNode& node : fleet)
    if (ids.contains(node.id) || (!node.is_off && folders.contains(node.folder))) all.push_back(&node);
  return all;
}

/// Each node decides by the stored selector whether the service belongs to it. Where that could differ from the plan, the
/// ids are stored instead: services and states change, and a node that restarts must not lose its service. Nodes of
/// earlier releases would ignore labels and facts, and take the service for theirs.
NodeSelector settled(const NodeSelector& select, const NodesInPlan& chosen, const FleetNodes& fleet) {
  const bool is_stable =
      select.services.empty() && select.status.empty() && select.labels.empty() && !select.among &&
      std::ranges::all_of(fleet, [&](const FleetNode& node) {
        return !node.is_expected() || select.matches(node.row) == (std::ranges::count(chosen, &node) > 0);
      });
  return is_stable ? select : NodeSelector{.nodes = ids_of(chosen, [](const FleetNode&) { return true; })};
}

/// See Deployment::by_labels. Machines that were left out for their facts, services or state are excluded by id.
NodeSelector label_selector(const NodeSelector& select, const FleetNodes& fleet) {
  if (select.labels.empty()) return {};
  const NodeSelector lasting{
      .nodes = select.nodes, .roles = select.roles, .tags = select.tags, .labels = select.labels};
  NodeSelector kept = lasting;
  for (const FleetNode& node : fleet)
    if (lasting.matches(node.row) && !select.matches(node.row)) kept.nodes.push_back('!' + node.id);
  return kept;
}

Result<void> check_by_hand(const DeploymentRequest& request, const NodesInPlan& chosen) {
  const auto by_hand = ids_of(chosen, [&](const FleetNode& node) {
    const ServiceReport* const report = node.report(request.service);
    return report != nullptr && report->is_by_hand && report->package != request.package;
  });
  if (by_hand.empty() || request.replace) return {};
  return fail(
      Error(Errc::conflict, fmt::format("{} {} a manually installed copy of {}", fmt::join(by_hand, ", "),
                                        by_hand.size() == 1 ? "has" : "have", request.service))
          .with("reason", "by_hand")
          .with("hint", "use --replace to overwrite it; a backup is kept for rollback"));
}

Result<void> check_settings(const DeploymentRequest& request, const NodesInPlan& chosen,
                            const FleetNodes& fleet) {
  if (request.settings.empty()) return {};
  NodeRows rows;
  for (const FleetNode* node : with_neighbours(chosen, fleet)) rows.push_back(node->row);
  return check_settings_known(request.settings, rows);
}

/// A forgotten --file would turn a worker into another copy of the web server that shares its folder.
Result<void> check_file_is_named(const Deployment* current, const DeploymentRequest& request) {
  if (current == nullptr || current->file().empty() || !request.file.empty() || request.is_whole ||
      current->files.contains(request.package))
    return {};
  return fail(
      Error(Errc::conflict, fmt::format("{} was deployed with --file {}; nothing was changed",
                                        request.service, current->file()))
          .with("hint",
                "repeat that option, or replace the service with --file service.toml --accept removal:" +
                    request.service));
}

void remember_file(const DeploymentRequest& request, Deployment& next) {
  if (!request.file.empty() && request.file != service_toml_name)
    next.files[request.package] = request.file;
  else if (!request.file.empty() || request.is_whole)
    next.files.erase(request.package);
}

Result<void> check_canary(const Deployment& current) {
  if (current.rollout.status == RolloutStatus::failed && !current.rollout.is_canary)
    return fail(
        Error(Errc::conflict, "canary: the last rollout of " + current.service + " stopped halfway")
            .with("hint",
                  "deploy the service without --canary, or undo that rollout: p2p_admin deploy rollback " +
                      current.service));
  return {};
}

/// The canaries that run now: a rollout that stopped has not brought its own to all of its nodes.
Deployment::Canaries present_canaries(const Deployment& current) {
  if (current.rollout.status != RolloutStatus::failed || !current.before) return current.canaries;
  Deployment::Canaries canaries = current.before->canaries;
  for (const RolloutNode& node : current.rollout.nodes)
    if (node.step <= current.rollout.step) canaries[node.id] = current.rollout.package;
  return canaries;
}

/// A request keeps what it does not mention of the current copies, unless it is whole. `matching`: the nodes that it selects.
Result<std::optional<Copies>> copies_for(const Deployment* current, const DeploymentRequest& request,
                                         bool keeps_selection, const NodesInPlan& matching,
                                         const FleetNodes& fleet) {
  std::optional<Copies> copies = current != nullptr && !request.is_whole ? current->copies : std::nullopt;
  if (request.copies && !copies) copies.emplace();
  if (request.copies) copies->count = request.copies->count;
  const bool is_exclusive = std::ranges::count(request.settings, exclusive_setting) > 0;
  if (request.is_canary && (is_exclusive || (copies && copies->is_exclusive)))
    return fail(Errc::invalid_params,
                "canary: an exclusive service has only one copy; deploy it without --canary");
  if (is_exclusive && (!copies || copies->count != 1))
    return fail(Errc::invalid_params, "service.toml: an exclusive service requires --copies 1");
  if (request.replace_after && (!copies || copies->count == 0))
    return fail(Errc::invalid_params,
                "replace_after_ms (--replace-after): requires a number of copies; add --copies N");
  if (request.replace_unhealthy && (!copies || copies->count == 0))
    return fail(Errc::invalid_params,
                "replace_unhealthy_ms (--replace-unhealthy): requires a number of copies; add --copies N");
  if (request.failover && !is_exclusive)
    return fail(Errc::invalid_params,
                "failover_ms (--failover): requires `exclusive = true` in service.toml; for other services, "
                "use --replace-after");
  if (!copies) return copies;
  if (request.is_canary) {
    if (std::ranges::any_of(matching, [&](const FleetNode* node) {
          return node->wanted(*current).kind == Wanted::Kind::nothing;
        }))
      return fail(Errc::conflict, fmt::format("canary: select only nodes that hold a copy: {}",
                                              fmt::join(current->select.exact_ids(), ", ")));
    return copies;
  }
  copies->is_exclusive = is_exclusive;
  copies->set_failover(request.failover.value_or(copies->failover.value_or(default_failover)));
  if (request.replace_after) copies->is_replace_after_given = true;
  copies->replace_after = request.replace_after.value_or(copies->replace_after);
  copies->replace_unhealthy = request.replace_unhealthy.value_or(copies->replace_unhealthy);
  const NodeSelector select =
      keeps_selection ? current->candidates() : request.select.resolved(fleet_rows(fleet));
  copies->among = {
      .nodes = select.nodes, .roles = select.roles, .tags = select.tags, .labels = select.labels};
  if (select.services.empty() && select.status.empty() && !select.among) return copies;
  if (copies->count == 0)
    return fail(
        Errc::invalid_params,
        "copies: 'all' cannot follow --where, --service or --status; select by label, tag, role or name");
  copies->among.nodes = ids_of(matching, [](const FleetNode&) { return true; });
  return copies;
}

/// `deploy scale`, and `apply` with the files that are deployed already.
bool only_changes_placement(const Deployment* current, const DeploymentRequest& request) {
  return current != nullptr && current->package == request.package &&
         (request.is_whole || (request.keeps_selection && request.copies));
}

/// The nodes on which the rollout ends what the service has inherited from before the upgrade.
std::vector<std::string> renewed_nodes(const Deployment& next, const FleetNodes& fleet,
                                       bool ServiceReport::* inherits) {
  std::vector<std::string> ids;
  if (!next.rollout.renews_account || next.rollout.is_rolling_back) return ids;
  for (const RolloutNode& part : next.rollout.nodes) {
    const FleetNode* const node = find_node(fleet, part.id);
    const ServiceReport* const report = node == nullptr ? nullptr : node->report(next.service);
    if (report != nullptr && report->*inherits) ids.push_back(part.id);
  }
  return ids;
}

}  // namespace

Result<Deployment> plan_deployment(const Deployment* current, const DeploymentRequest& request,
                                   const FleetNodes& fleet, const Author& author) {
  const bool keeps_selection = request.keeps_selection || (current != nullptr && !current->package.empty() &&
                                                           request.select.empty() && !request.is_whole);
  Result<NodesInPlan> chosen =
      keeps_selection ? choose_same(current, request.service, fleet) : choose(current, request, fleet);
  if (!chosen) return fail(chosen.error());
  // Without a deployment there are no other nodes to leave alone, so the canary is an ordinary one.
  const bool is_canary = request.is_canary && current != nullptr && !current->package.empty();
  if (is_canary) *chosen = with_neighbours(*chosen, fleet);
  if (current != nullptr && current->is_rolling())
    return fail(Error(Errc::conflict, fmt::format("a rollout of {} is in progress, started by {}",
                                                  request.service, current->by))
                    .with("hint", fmt::format("follow it with p2p_admin deploy watch {0}, or undo it with "
                                              "p2p_admin deploy rollback {0}",
                                              request.service)));
  if (auto checked = check_file_is_named(current, request); !checked) return fail(checked.error());
  Result<std::optional<Copies>> copies = copies_for(current, request, keeps_selection, *chosen, fleet);
  if (!copies) return fail(copies.error());
  Deployment next{.service = request.service,
                  .package = request.package,
                  .replace = request.replace,
                  .copies = *std::move(copies)};
  if (request.program) next.programs[request.package] = *request.program;
  if (std::ranges::count(request.settings, stop_first_setting) > 0)
    next.stop_first_packages = {request.package};
  if (request.is_stateful || std::ranges::count(request.settings, stateful_setting) > 0)
    next.stateful_packages = {request.package};
  else if (std::ranges::count(request.settings, stateless_setting) > 0)
    next.stateless_packages = {request.package};
  const std::vector<std::string> matching = ids_of(*chosen, [](const FleetNode&) { return true; });
  const Deployment undeployed = undeployed_row(request.service);
  const Deployment& known = current != nullptr ? *current : undeployed;
  if (next.copies && !is_canary) chosen = choose_holders(known, next, fleet);
  if (!chosen) return fail(chosen.error());
  if (auto checked = check_settings(request, *chosen, fleet); !checked) return fail(checked.error());
  if (auto checked = check_by_hand(request, *chosen); !checked) return fail(checked.error());
  if (is_canary) {
    if (auto checked = check_canary(*current); !checked) return fail(checked.error());
    next.package = current->package;
    next.select = current->select;
    next.by_labels = current->by_labels;
    next.replace = current->replace;
    next.replace_on = current->replace_on;
    next.canaries = present_canaries(*current);
    for (const FleetNode* node : *chosen) {
      next.canaries[node->id] = request.package;
      std::erase(next.replace_on, node->id);
      if (request.replace) next.replace_on.push_back(node->id);
    }
  } else if (!next.copies && current != nullptr && keeps_selection) {
    next.select = current->select;
    next.by_labels = current->by_labels;
  } else if (!next.copies) {
    const NodeSelector select = request.select.resolved(fleet_rows(fleet));
    next.select = settled(select, *chosen, fleet);
    next.by_labels = label_selector(select, fleet);
  }
  if (next.is_stateful() && !is_canary) pin_stateful_copies(next, fleet);
  if (current != nullptr && (is_canary || keeps_selection))
    next.asked = current->asked;
  else
    remember_selector(request, next);
  next.by = author.by;
  next.at = author.at;
  const auto live = static_cast<std::size_t>(std::ranges::count(*chosen, false, &FleetNode::is_off));
  next.rollout = {.package = request.package,
                  .max_failures = request.max_failures.limit(live),
                  .healthy_for = request.healthy_for,
                  .may_roll_back = request.may_roll_back,
                  .nodes = steps_for(*chosen, next, request.batch),
                  .is_canary = is_canary,
                  .batch = request.batch};
  next.rollout.renews_account = !only_changes_placement(current, request);
  next.is_renewed = next.rollout.renews_account;
  skip_disabled_copies(next, fleet);
  if (!is_canary) next.rollout.removes = nodes_losing_service(known, next, fleet);
  note_inherited_copies(known, next, fleet);
  if (auto checked = check_can_be_tried(next, request.is_canary, *chosen, fleet); !checked)
    return fail(checked.error());
  next = begin_rollout(current, std::move(next));
  if (auto checked = check_copies_have_data(known, next, fleet); !checked) return fail(checked.error());
  record_planned_data(known, next, fleet);
  if (auto planned = plan_release(current, next, fleet); !planned) return fail(planned.error());
  if (!keeps_selection) next.note_choice(matching, is_claimable(request.select));
  remember_file(request, next);
  forget_unused_programs(next);
  return next;
}

/// The entry stays in the table: nodes that are off now learn from it that the service must go.
Result<Deployment> plan_removal(const Deployment& current, const FleetNodes& fleet, const Author& author) {
  // A first deployment that was rolled back has no package, but is listed until it is removed.
  if (current.package.empty() && !current.is_rolling() &&
      current.rollout.status != RolloutStatus::rolled_back)
    return fail(no_deployment(current.service));
  Deployment next{
      .service = current.service, .package = {}, .select = current.select, .by = author.by, .at = author.at};
  next.rollout = {.status = RolloutStatus::done, .removes = nodes_losing_service(current, next, fleet)};
  next.programs = current.programs;
  keep_data_record(current, next);
  if (current.active_release() != nullptr) next.release = current.release;
  keep_stateful_record(current, next);
  return next;
}

Deployment plan_skipped_removal(const std::string& service, const FleetNodes& fleet, const Author& author) {
  Deployment next{.service = service,
                  .package = {},
                  .by = author.by,
                  .at = author.at,
                  .rollout = {.status = RolloutStatus::done}};
  for (const FleetNode& node : fleet)
    if (node.is_expected() && (node.report(service) == nullptr || !node.installed(service).empty()))
      next.rollout.removes.push_back(node.id);
  return next;
}

std::optional<std::string> returned_account_warning(const Deployment& next, const FleetNodes& fleet) {
  if (!next.rollout.is_rollback || next.rollout.is_rolling_back) return std::nullopt;
  std::vector<std::string> returning;
  for (const RolloutNode& part : next.rollout.nodes) {
    const FleetNode* const node = find_node(fleet, part.id);
    const ServiceReport* const report = node == nullptr ? nullptr : node->report(next.service);
    if (report != nullptr && !report->inherits_account &&
        report->inherited_versions.contains(next.rollout.package))
      returning.push_back(part.id);
  }
  if (returning.empty()) return std::nullopt;
  return fmt::format("{} {} is from before the upgrade, so it shares the node's account again on {}",
                     next.service, short_hash(next.rollout.package), names_text(returning));
}

std::optional<std::string> new_account_note(const Deployment& next, const FleetNodes& fleet) {
  const std::vector<std::string> sharing = renewed_nodes(next, fleet, &ServiceReport::inherits_account);
  if (sharing.empty()) return std::nullopt;
  return fmt::format(
      "{} has shared the node's account on {} since before the upgrade; it now restarts under its own "
      "account, "
      "with its data, unless its service.toml asks for the node's",
      next.service, names_text(sharing));
}

std::optional<std::string> new_types_note(const Deployment& next, const FleetNodes& fleet) {
  const std::vector<std::string> untyped = renewed_nodes(next, fleet, &ServiceReport::inherits_types);
  if (untyped.empty()) return std::nullopt;
  return fmt::format(
      "{} has received its variables as text on {} since before the upgrade; they now take the types of "
      "their [config] values",
      next.service, names_text(untyped));
}

Error no_deployment(const std::string& service) {
  return Error(Errc::not_found, "no deployment of " + service.substr(0, 64))
      .with("hint", "p2p_admin deploy ls");
}

}  // namespace p2p
