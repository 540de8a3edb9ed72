#include "deploy/routes/deployment_page.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/data/data_warnings.hpp"
#include "deploy/placement/placement.hpp"
#include "deploy/plans/program_plan.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/releases/release_watch.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "deploy/routes/unmet_requests.hpp"
#include "deploy/table/deployment_definition.hpp"

namespace p2p {
namespace {

std::optional<std::string> text_or_null(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

/// Those of the rollout, those that are selected, and those that may still have the service.
std::set<std::string> nodes_of(const Deployment& deployment, const FleetNodes& fleet) {
  std::set<std::string> ids;
  for (const RolloutNode& node : deployment.rollout.nodes) {
    const FleetNode* const known = find_node(fleet, node.id);
    const bool is_forgotten = known == nullptr || !known->is_expected();
    if (!is_forgotten || deployment.is_rolling() || node.outcome == RolloutNode::Outcome::failed)
      ids.insert(node.id);
  }
  const std::set<std::string_view> removes(deployment.rollout.removes.begin(),
                                           deployment.rollout.removes.end());
  for (const FleetNode& node : fleet) {
    const bool is_selected = !deployment.package.empty() && deployment.select.matches(node.row);
    const bool is_unconfirmed = node.report(deployment.service) == nullptr && removes.contains(node.id);
    if (deployment.copies && node.is_off && !is_selected && !is_unconfirmed) continue;  // it was replaced
    if (deployment.is_exclusive() && !is_selected && node.wanted(deployment).kind != Wanted::Kind::nothing)
      continue;  // it only shares the holder's folder
    if (node.is_expected() && (is_selected || is_unconfirmed || deployment.canaries.contains(node.id) ||
                               !node.installed(deployment.service).empty()))
      ids.insert(node.id);
  }
  return ids;
}

/// The machines that have joined or been labelled since the service was deployed by labels.
std::vector<std::string> uncovered_nodes(const Deployment& deployment, const FleetNodes& fleet) {
  std::vector<std::string> ids;
  if (deployment.by_labels.empty()) return ids;
  const auto is_covered = [&](const NodeRow& row) {
    return deployment.select.matches(row) || deployment.canaries.contains(row.id);
  };
  for (const FleetNode& node : fleet)
    if (node.is_expected() && deployment.by_labels.matches(node.row) && !is_covered(node.row) &&
        std::ranges::none_of(node.neighbours, is_covered))
      ids.push_back(node.id);
  return ids;
}

struct NodeCondition {
  std::string_view state;
  std::string error{};
};

NodeCondition condition_of(const Deployment& deployment, const FleetNode& node, const Wanted& wanted) {
  const Rollout& rollout = deployment.rollout;
  const ServiceReport* const report = node.report(deployment.service);
  const RolloutNode* const planned = rollout.find(node.id);
  const std::string running = node.installed(deployment.service);
  const bool has_failed = planned != nullptr && planned->outcome == RolloutNode::Outcome::failed;
  const bool is_running = report != nullptr && report->state == ServiceState::running;
  const bool is_absent = report == nullptr || report->state == ServiceState::absent;
  if (node.is_off || (deployment.copies && node.is_silent)) return {"waiting", std::string(not_reachable)};
  if (rollout.status == RolloutStatus::rolled_back && rollout.has_reached(node.id) &&
      std::ranges::count(rollout.kept_nodes, node.id) == 0 && (is_running || is_absent) &&
      (running != rollout.package || running == wanted.package))
    return {"rolled_back", has_failed ? planned->error : ""};
  const bool has_recovered = !deployment.is_rolling() && is_running && running == wanted.package;
  if (has_failed && !has_recovered) return {"failed", planned->error};
  if (node.is_unsuitable) return {"waiting", std::string(older_program)};
  if (deployment.is_rolling() && !rollout.has_reached(node.id)) return {"waiting"};
  if (!node.problem.empty() && wanted.kind != Wanted::Kind::as_it_is && running != wanted.package)
    return {"failed", node.problem};
  if (!is_absent && report->is_stopping && wanted.kind == Wanted::Kind::nothing) return {"running"};
  if (!is_absent) return {service_state_name(report->state), report->error};
  return {wanted.kind == Wanted::Kind::package ? "waiting" : "removed",
          report == nullptr ? "" : report->error};
}

DeployedNode node_page(const Deployment& deployment, const FleetNode& node) {
  const Wanted wanted = node.row.id.empty() ? Wanted{} : node.wanted(deployment);
  const std::string running = node.installed(deployment.service);
  const NodeCondition condition = condition_of(deployment, node, wanted);
  DeployedNode row{.node_id = node.id,
                   .running = text_or_null(running),
                   .state = std::string(condition.state),
                   .error = text_or_null(condition.error),
                   .is_pending = node.is_off,
                   .is_ready = node.has_ready(deployment.service)};
  row.is_silent = node.is_silent && !node.is_off;
  if (wanted.kind == Wanted::Kind::package) row.wanted = wanted.package;
  const bool has_returned = wanted.kind == Wanted::Kind::own_before && running != wanted.package;
  if (wanted.kind == Wanted::Kind::as_it_is || has_returned) row.wanted = row.running;
  if (const ServiceReport* const report = node.report(deployment.service); report != nullptr && row.running) {
    row.edits = text_or_null(report->edits);
    row.why_shared = text_or_null(report->why_shared);
    row.late_traffic = text_or_null(report->late_traffic);
    row.killed = text_or_null(report->killed);
    if (!node.is_off)
      row.unready_reason =
          node.is_silent ? "the node does not respond" : text_or_null(report->unready_reason());
  }
  if (const auto held = deployment.epochs.find(node.id); held != deployment.epochs.end())
    row.epoch = held->second;
  const RolloutNode* const planned = deployment.rollout.find(node.id);
  if (planned == nullptr) return row;
  row.step = planned->step;
  row.before = text_or_null(planned->before);
  if (planned->outcome == RolloutNode::Outcome::failed) row.rollout_error = planned->error;
  row.output = text_or_null(planned->output);
  return row;
}

/// `view` is passed by value, so that no node has to search a list of all others: its rollout has only that node's part.
std::vector<DeployedNode> node_pages(Deployment view, const FleetNodes& fleet) {
  const std::set<std::string> ids = nodes_of(view, fleet);
  std::map<std::string, RolloutNode> parts;
  for (const RolloutNode& part : view.rollout.nodes) parts.emplace(part.id, part);
  std::vector<DeployedNode> nodes;
  for (const std::string& id : ids) {
    view.rollout.nodes.clear();
    if (const auto part = parts.find(id); part != parts.end()) view.rollout.nodes.push_back(part->second);
    const FleetNode* const known = find_node(fleet, id);
    nodes.push_back(known != nullptr ? node_page(view, *known) : node_page(view, {.id = id, .is_off = true}));
  }
  return nodes;
}

/// The table gets the output only at the end, so until then it comes from the machine's report.
std::optional<ReleaseRun> release_page(const Deployment& deployment, const FleetNodes& fleet) {
  std::optional<ReleaseRun> run = deployment.release;
  const FleetNode* const node = run && run->is_active() ? find_node(fleet, run->node) : nullptr;
  const ServiceReport* const report = node != nullptr ? node->report(deployment.service) : nullptr;
  if (const ReleaseRun* const live = report != nullptr ? reported_release(*report, *run) : nullptr)
    run->take_output_of(*live);
  return run;
}

std::size_t running_copies(const Deployment& deployment, const FleetNodes& fleet) {
  return static_cast<std::size_t>(std::ranges::count_if(deployment.select.nodes, [&](const std::string& id) {
    const FleetNode* const node = find_node(fleet, id);
    const ServiceReport* const report = node == nullptr ? nullptr : node->report(deployment.service);
    return report != nullptr && report->is_up && !node->is_off && !node->is_silent &&
           node->row.state != "draining";
  }));
}

std::optional<DeployedCopies> copies_page(const Deployment& deployment, const FleetNodes& fleet) {
  if (!deployment.copies) return {};
  const Copies& copies = *deployment.copies;
  return DeployedCopies{
      .wanted = {copies.count},
      .running = running_copies(deployment, fleet),
      .ready = ready_copies(deployment, fleet),
      .select = {copies.among},
      .replace_after = copies.replace_after,
      .replace_unhealthy = copies.replace_unhealthy,
      .is_exclusive = copies.is_exclusive,
      .failover = copies.is_exclusive ? std::optional(deployment.failover().setting) : std::nullopt,
      .shortfall = text_or_null(shortfall_of(deployment, fleet))};
}

}  // namespace

std::size_t ready_copies(const Deployment& deployment, const FleetNodes& fleet) {
  return static_cast<std::size_t>(std::ranges::count_if(deployment.select.nodes, [&](const std::string& id) {
    const FleetNode* const node = find_node(fleet, id);
    return node != nullptr && node->has_ready(deployment.service) && node->row.state != "draining";
  }));
}

std::string shortfall_of(const Deployment& deployment, const FleetNodes& fleet) {
  if (!deployment.copies) return {};
  const Copies& copies = *deployment.copies;
  const std::size_t placed = deployment.select.exact_ids().size();
  const std::size_t present = deployment.is_rolling() ? placed : running_copies(deployment, fleet);
  std::vector<std::string> silent, disabled, parts;
  std::size_t able = 0;
  for (const FleetNode& node : fleet) {
    if (node.is_off || !copies.among.matches(node.row)) continue;
    if (node.is_silent) silent.push_back(node.id);
    if (can_take_copy(node)) ++able;
    if (const ServiceReport* const report = node.report(deployment.service);
        report != nullptr && report->readiness() == Readiness::disabled)
      disabled.push_back(node.id);
  }
  const std::size_t wanted = copies.count > 0 ? copies.count : able;
  if (present >= wanted || (copies.count == 0 && placed >= wanted)) return {};
  parts.push_back(fmt::format("{} of {} {} {}", present, wanted, wanted == 1 ? "copy" : "copies",
                              deployment.is_rolling() ? "placed" : "running"));
  const bool is_pinned = deployment.is_stateful() || !absent_holders(deployment, fleet).empty();
  if ((is_pinned ? placed : std::min(able, placed)) < copies.count)
    parts.emplace_back("too few matching machines are available");
  const auto shares_folder = [&](const FleetNode& node) {
    return !node.neighbours.empty() && copies.among.matches(node.row);
  };
  if (placed < copies.count && std::ranges::any_of(fleet, shares_folder))
    parts.emplace_back("nodes that share a services folder count once, so give each its own --services-dir");
  if (!silent.empty()) parts.push_back(fmt::format("no response from {}", fmt::join(silent, ", ")));
  if (!disabled.empty()) parts.push_back(fmt::format("it is disabled on {}", fmt::join(disabled, ", ")));
  if (copies.credential)
    parts.push_back("copies go only where the rules of " + copies.credential->subject + " allow");
  return fmt::format("{}", fmt::join(parts, "; "));
}

DeploymentPage deployment_page(const Deployment& deployment, const FleetNodes& fleet,
                               const std::string& stalled) {
  Deployment indexed = deployment;
  indexed.select = indexed_selector(deployment.select);
  const std::vector<std::string> previous = deployment.previous();
  DeploymentPage page{.service = deployment.service,
                      .package = text_or_null(deployment.package),
                      .previous = previous.empty() ? std::nullopt : std::optional(previous.front()),
                      .versions = previous,
                      .select = {deployment.select},
                      .copies = copies_page(deployment, fleet),
                      .labels = deployment.by_labels.labels,
                      .uncovered = uncovered_nodes(indexed, fleet),
                      .canaries = deployment.canaries,
                      .can_roll_back = can_roll_back(deployment),
                      .by = deployment.by,
                      .at = deployment.at,
                      .rollout = {.rollout = deployment.rollout,
                                  .error = text_or_null(deployment.rollout.error),
                                  .stalled = deployment.is_rolling() ? text_or_null(stalled) : std::nullopt},
                      .release = release_page(deployment, fleet),
                      .nodes = node_pages(indexed, fleet),
                      .data_nodes = nodes_with_data(deployment, fleet),
                      .proxy_problems = proxy_problems(deployment, fleet),
                      .definition = deployment_definition(deployment),
                      .digest = deployment.package.empty() ? "" : deployment_digest(&deployment)};
  page.unmet = unmet_requests(deployment, page, fleet);
  page.harm = harm_of_rollout(page);
  return page;
}

void add_recent_deployments(const Deployment* deployment, DeploymentPage& page) {
  page.recent.emplace();
  if (deployment == nullptr) return;
  std::vector<RecentDeployment> entries = recent_deployments(*deployment);
  const std::vector<std::string> targets = rollback_targets(*deployment);
  for (RecentDeployment& entry : entries)
    entry.can_roll_back_to =
        entry.kind != RecentDeployment::Kind::remove && std::ranges::count(targets, entry.package) > 0;
  page.recent = std::move(entries);
  page.is_recent_cut = deployment->is_recent_cut;
}

void keep_unsettled_nodes(DeploymentPage& page) {
  page.data_nodes.clear();
  std::erase_if(page.nodes, [](const DeployedNode& node) {
    if (node.is_pending) return node.wanted.has_value();
    return node.is_ready && node.running == node.wanted && !node.edits && !node.error;
  });
}

/// What a user has chosen; null for a service that is to run nowhere.
static Value deployment_choices(const Deployment* deployment) {
  if (deployment == nullptr || (deployment->package.empty() && deployment->canaries.empty())) return {};
  Value choices{{"package", deployment->package.empty() ? Value() : Value(deployment->package)},
                {"select", selector_value(deployment->candidates())}};
  for (const auto& [node, package] : deployment->canaries) choices.set("canaries." + node, package);
  if (const std::optional<Copies>& copies = deployment->copies) {
    choices.set("copies", copies->count == 0 ? Value("all") : Value(copies->count));
    choices.set("replace_after_ms", copies->replace_after.count());
    choices.set("replace_unhealthy_ms", copies->replace_unhealthy.count());
    if (copies->failover) choices.set("failover_ms", copies->failover->count());
  }
  return choices;
}

void compare_deployments(const Deployment* current, const Deployment& planned, Differences& differences) {
  differences.compare("deployment " + planned.service, deployment_choices(current),
                      deployment_choices(&planned));
}

}  // namespace p2p
