#include "deploy/table/deployment.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "base/json/json.hpp"
#include "deploy/data/data_record.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/table/recent_deployments.hpp"

namespace p2p {
namespace {

using Outcome = RolloutNode::Outcome;

void add_package_hashes(const Value& value, std::vector<std::string>& hashes) {
  if (value.is_string() && is_package_hash(value.as_string())) hashes.push_back(value.as_string());
  if (value.is_array())
    for (const Value& item : value.as_array()) add_package_hashes(item, hashes);
  if (!value.is_object()) return;
  for (const auto& [key, member] : value.as_object()) {
    if (is_package_hash(key)) hashes.push_back(key);
    add_package_hashes(member, hashes);
  }
}

/// `reconcile` merges the members that are left out.
std::string content_of_deployment(const Value& row) {
  Object content = row.as_object();
  std::erase_if(content, [](const auto& member) {
    return member.first == "epochs" || member.first.starts_with("data_") ||
           member.first.starts_with("recent");
  });
  return json::dump(Value(std::move(content)));
}

/// A copy that is not stateful leaves no entry in `moved_from`, but its move gives up the files that it leaves.
bool has_lost_its_place(const Deployment& deployment, const NodeRow& node) {
  return !deployment.package.empty() && std::ranges::count(deployment.data_given_up_on, node.id) > 0 &&
         !deployment.is_placed_on(node) && !deployment.is_first_unfinished();
}

}  // namespace

const RolloutNode* Rollout::find(std::string_view node) const noexcept {
  const auto found = std::ranges::find(nodes, node, &RolloutNode::id);
  return found == nodes.end() ? nullptr : &*found;
}

bool Rollout::has_reached(std::string_view node) const noexcept {
  const RolloutNode* const found = find(node);
  return found != nullptr && found->step <= step;
}

std::size_t Rollout::count(Outcome outcome) const noexcept {
  return static_cast<std::size_t>(std::ranges::count(nodes, outcome, &RolloutNode::outcome));
}

bool Deployment::is_first_unfinished() const noexcept {
  return !before && !rollout.is_rolling_back && (is_rolling() || rollout.status == RolloutStatus::failed);
}

bool Deployment::was_first_undone() const noexcept {
  return package.empty() && (rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back);
}

bool Deployment::may_replace(std::string_view node) const {
  return canaries.contains(node) ? std::ranges::count(replace_on, node) > 0 : replace;
}

void Copies::set_failover(std::chrono::milliseconds time) {
  // Earlier releases have not recorded whether it was given.
  if (replace_after != lease_length(failover.value_or(default_failover))) is_replace_after_given = true;
  failover = is_exclusive && time < default_failover ? std::optional(time) : std::nullopt;
  if (!is_replace_after_given) replace_after = lease_length(failover.value_or(default_failover));
}

Failover Deployment::failover() const {
  if (!copies || !copies->failover) return {};
  const auto setting = std::clamp(*copies->failover, shortest_failover, default_failover);
  return {setting, std::clamp(earlier_failover.value_or(setting), setting, default_failover)};
}

bool Deployment::is_placed_on(const NodeRow& node) const {
  const auto is_in = [&](const auto& placement) {
    return placement.canaries.contains(node.id) ||
           (!placement.package.empty() && placement.select.matches(node));
  };
  return is_in(*this) || (before && !is_exclusive() && is_in(*before));
}

bool is_claimable(const NodeSelector& select) {
  const auto is_exclusion = [](const std::string& term) { return term.starts_with('!'); };
  // Other conditions can only narrow what labels or exact names allow.
  if (!std::ranges::all_of(select.labels, is_exclusion)) return false;
  std::vector<std::string> names = select.nodes;
  std::erase_if(names, is_exclusion);
  if (!names.empty() && std::ranges::count(names, "*") == 0) return std::ranges::any_of(names, &is_pattern);
  return !select.tags.empty() || !select.roles.empty() || !select.services.empty() ||
         !select.status.empty() || select.among.has_value();
}

bool Deployment::can_be_claimed() const {
  const auto is_open = [&](const auto& placement) {
    if (placement.package.empty()) return false;
    const NodeSelector& by = placement.copies ? placement.copies->among : placement.select;
    const auto is_claimed = [&](std::string_view id) {
      return std::ranges::binary_search(claimed_nodes, id);
    };
    return is_claimable(by) || std::ranges::any_of(by.nodes, is_claimed) ||
           std::ranges::any_of(placement.canaries | std::views::keys, is_claimed);
  };
  return is_open(*this) || (before && is_open(*before));
}

void Deployment::note_choice(const std::vector<std::string>& ids, bool is_claimed) {
  std::set<std::string> claimed(claimed_nodes.begin(), claimed_nodes.end());
  for (const std::string& id : ids) {
    if (is_claimed)
      claimed.insert(id);
    else
      claimed.erase(id);
  }
  // Only ids that a stored selector or canary names are of interest.
  std::set<std::string> named;
  const auto add_names = [&](const auto& placement) {
    const NodeSelector& by = placement.copies ? placement.copies->among : placement.select;
    named.insert(by.nodes.begin(), by.nodes.end());
  };
  add_names(*this);
  for (const Release& earlier : history) add_names(earlier);
  for (const auto& [id, version] : canaries) named.insert(id);
  if (before) {
    add_names(*before);
    for (const auto& [id, version] : before->canaries) named.insert(id);
  }
  claimed_nodes.clear();
  std::ranges::set_intersection(claimed, named, std::back_inserter(claimed_nodes));
}

std::vector<std::string> Deployment::live_packages() const {
  std::vector<std::string> packages;
  const auto add = [&](const auto& placement) {
    packages.push_back(placement.package);
    for (const auto& [node, canary] : placement.canaries) packages.push_back(canary);
  };
  if (before) add(*before);
  add(*this);
  if (is_rolling()) packages.push_back(rollout.package);
  return packages;
}

std::vector<const ProgramFacts*> Deployment::live_programs() const {
  std::vector<const ProgramFacts*> live;
  if (programs.empty()) return live;
  for (const std::string& each : live_packages())
    if (const auto found = programs.find(each); found != programs.end()) live.push_back(&found->second);
  return live;
}

bool Deployment::stops_first(std::string_view version) const {
  if (data_nodes.size() > data_left_on.size() && std::ranges::count(stateless_packages, version) == 0)
    return true;
  if (const auto program = programs.find(version); program != programs.end())
    return program->second.stops_first;
  return is_exclusive() || std::ranges::count(stop_first_packages, version) > 0 ||
         std::ranges::count(stateful_packages, version) > 0;
}

bool Deployment::is_stateful() const {
  if (stateful_packages.empty()) return false;
  const std::vector<std::string> live = live_packages();
  return std::ranges::find_first_of(live, stateful_packages) != live.end();
}

bool Deployment::is_stateless() const {
  return std::ranges::count(stateless_packages, package) > 0 && !is_stateful();
}

/// A copy may write its first file only when it stops:
///
///  1. web-1 is drained while its data folder is empty, and its copy begins to move.
///  2. If it reports files before a replacement serves, it stays. An exclusive copy has no replacement until it has left.
///  3. Otherwise the replacement may have confirmed work already. The copy leaves, and its files count as left behind.
bool Deployment::is_pinned_on(std::string_view node, bool has_data) const {
  if (is_stateful()) return true;
  const std::optional<CopyMove> move = move_of(node);
  const bool is_replaced = !is_exclusive() && (move == CopyMove::replaced || move == CopyMove::stopping);
  return has_data && !is_stateless() && !is_replaced;
}

bool Deployment::is_from_owner(std::string_view version) const {
  return std::ranges::count(owner_packages, version) > 0;
}

bool Deployment::had_data_on(std::string_view node) const { return std::ranges::count(data_nodes, node) > 0; }

bool Deployment::was_moved_from(std::string_view node) const {
  return std::ranges::count(moved_from, node) > 0 && is_stateful();
}

bool Deployment::stops_first() const {
  return std::ranges::any_of(live_packages(), [this](const std::string& each) { return stops_first(each); });
}

/// It is taken from `history`, because `before` would keep the service on deselected nodes for as long as the trial lasts.
std::optional<Deployment::Before> Deployment::before_trial() const {
  if (history.empty()) return std::nullopt;
  const Release& last = history.front();
  Before earlier{.package = last.package,
                 .select = last.select,
                 .history = {history.begin() + 1, history.end()},
                 .replace = replace && selector_value(last.select) == selector_value(select),
                 .by_labels = last.by_labels,
                 .copies = last.copies,
                 .asked = last.asked};
  // The copies may have moved meanwhile.
  if (copies && last.copies && copies->count == last.copies->count) earlier.select = select;
  return earlier;
}

std::chrono::milliseconds Deployment::extra_time() const {
  std::chrono::milliseconds longest{};
  for (const ProgramFacts* program : live_programs()) longest = std::max(longest, program->longest_change);
  return longest;
}

void DeploymentTable::assign_epochs(std::uint64_t highest, WallTime now) {
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(now.time_since_epoch()).count();
  const std::uint64_t next = std::max({last_epoch + 1, highest + 1, static_cast<std::uint64_t>(time)});
  const bool is_behind = last_epoch < highest;
  for (Deployment& each : deployments) {
    std::erase_if(each.epochs, [&](const auto& held) {
      return is_behind || !each.has_number() || !each.is_placed_on({.id = held.first});
    });
    if (is_behind || (each.copies && last_epoch == 0)) last_epoch = next;
    if (!each.has_number()) continue;
    for (const std::string& id : each.select.exact_ids())
      if (each.epochs.try_emplace(id, next).second) last_epoch = next;
  }
}

const Deployment* DeploymentTable::find(std::string_view service) const noexcept {
  const auto found = std::ranges::find(deployments, service, &Deployment::service);
  return found == deployments.end() ? nullptr : &*found;
}

Deployment* DeploymentTable::find(std::string_view service) noexcept {
  const auto found = std::ranges::find(deployments, service, &Deployment::service);
  return found == deployments.end() ? nullptr : &*found;
}

Result<void> DeploymentTable::add(Deployment deployment) {
  if (deployments.size() >= max_deployments) {
    const auto worth = [](const Deployment& row) {
      return std::pair(!row.data_nodes.empty() || !row.moved_from.empty(), std::string_view(row.at));
    };
    auto oldest = deployments.end();
    for (auto each = deployments.begin(); each != deployments.end(); ++each)
      if (each->package.empty() && !each->is_rolling() && each->active_release() == nullptr &&
          (oldest == deployments.end() || worth(*each) < worth(*oldest)))
        oldest = each;
    if (oldest == deployments.end())
      return fail(
          Errc::conflict,
          std::to_string(max_deployments) +
              " services are already deployed, which is the limit; remove one: p2p_admin deploy rm NAME");
    deployments.erase(oldest);
  }
  deployments.push_back(std::move(deployment));
  return {};
}

/// Tells a merge how to compare two replicas of the table. Epochs are left out of a row's content:
///
///  1. The writer is restored from a backup, in which the copy is on web-1. It renews that copy's epoch.
///  2. A worker's replica knows that the copy has since moved to web-2.
///  3. The new epoch alone does not count as a change, so it cannot win over the move.
std::vector<TableRows> DeploymentTable::rows() {
  return {{.member = "deployments",
           .noun = "deployment",
           .name = [](const Value& row) { return row["service"].as_string(); },
           .intent = [](const Value& row) { return row["at"].as_string() + ' ' + row["by"].as_string(); },
           .content = &content_of_deployment}};
}

/// Runs on the result of a merge. The epochs of a service must never decrease, since stores refuse a replaced copy by them.
///
///  1. This table places the copy on web-1 with epoch 100. `replica` had placed it on web-2 with epoch 200.
///  2. The merge has chosen this table's row.
///  3. web-1 gets a new epoch above 200, so it counts as the later placement.
void DeploymentTable::reconcile(const DeploymentTable& replica) {
  last_epoch = std::max(last_epoch, replica.last_epoch);
  merge_recent_deployments(replica, *this);
  for (Deployment& deployment : deployments) {
    const Deployment* const other = replica.find(deployment.service);
    if (other == nullptr) continue;
    merge_data_record(*other, deployment);
    merge_moves(*other, deployment);
    if (other->epochs == deployment.epochs) continue;
    std::uint64_t highest = 0;
    for (const auto& [node, epoch] : other->epochs) highest = std::max(highest, epoch);
    for (auto& [node, epoch] : deployment.epochs)
      if (epoch <= highest) epoch = ++last_epoch;
  }
}

std::vector<std::string> DeploymentTable::services() const {
  std::vector<std::string> names;
  names.reserve(deployments.size());
  for (const Deployment& deployment : deployments) names.push_back(deployment.service);
  for (const SkippedEntry& row : skipped_entries(*this))
    if (std::ranges::count(names, row.name) == 0) names.push_back(row.name);
  return names;
}

Result<void> DeploymentTable::check_readable(std::string_view service) const {
  if (deployments.skipped.empty()) return {};
  for (const SkippedEntry& row : skipped_entries(*this))
    if (row.name == service)
      return fail(
          Errc::conflict,
          fmt::format("{}: this release cannot read it ({}); upgrade this node, or remove the service "
                      "from all nodes: p2p_admin deploy rm {}",
                      row.title(), row.reason, row.name),
          Value{{"reason", "skipped_row"}});
  return {};
}

std::vector<std::string> DeploymentTable::skipped_packages() const {
  std::vector<std::string> hashes;
  for (const KeptValue& row : deployments.skipped) add_package_hashes(row.value, hashes);
  return hashes;
}

Wanted wanted_on(const Deployment& deployment, const NodeRow& node, const NodeRows& neighbours) {
  // Also after a rollback, which otherwise leaves the nodes alone that it does not select.
  if ((deployment.was_moved_from(node.id) || has_lost_its_place(deployment, node)) && neighbours.empty())
    return {Wanted::Kind::nothing, {}};
  const Rollout& rollout = deployment.rollout;
  const bool is_partial =
      (deployment.is_rolling() && !rollout.is_rolling_back) || rollout.status == RolloutStatus::failed;
  // As in any later rollout, a node loses its inherited copy only when the new ones work.
  if (deployment.is_first_unfinished() && std::ranges::count(rollout.removes, node.id) > 0) return {};
  if (deployment.copies) {
    const auto is_placed = [&](const NodeRow& row) { return deployment.is_placed_on(row); };
    if (!is_placed(node) && std::ranges::none_of(neighbours, is_placed)) return {Wanted::Kind::nothing, {}};
    // A release command may take long, so a replacement gets the previous version meanwhile.
    if (const RolloutNode* const part = deployment.awaits_release() ? rollout.find(node.id) : nullptr;
        part != nullptr && part->before.empty() && deployment.before &&
        deployment.before->select.matches(node) && !deployment.before->canaries.contains(node.id))
      return {Wanted::Kind::package, deployment.before->package};
    // A replacement does not get the version of a canary, or of a rollout that has failed.
    if (is_partial && rollout.find(node.id) == nullptr && deployment.select.matches(node) &&
        !deployment.canaries.contains(node.id))
      return {Wanted::Kind::package, deployment.before ? deployment.before->package : deployment.package};
  }
  if (const RolloutNode* const part = rollout.kept_steps > 0 ? rollout.find(node.id) : nullptr;
      part != nullptr && part->step <= rollout.kept_steps && rollout.is_rolling_back)
    return {};
  if (is_partial)
    return rollout.has_reached(node.id) ? Wanted{Wanted::Kind::package, rollout.package} : Wanted{};
  if (const auto canary = deployment.canaries.find(node.id); canary != deployment.canaries.end())
    return {Wanted::Kind::package, canary->second};
  if (std::ranges::any_of(neighbours,
                          [&](const NodeRow& row) { return deployment.canaries.contains(row.id); }))
    return {};
  const auto is_selected = [&](const NodeRow& row) { return deployment.select.matches(row); };
  if (!deployment.package.empty() && is_selected(node)) return {Wanted::Kind::package, deployment.package};
  if (!deployment.package.empty() && std::ranges::any_of(neighbours, is_selected)) return {};
  // A rollback undoes only what its rollout has done. In step 0, it has installed nothing.
  if (deployment.was_first_undone() &&
      (rollout.step == 0 || std::ranges::count(rollout.inherited_on, node.id) > 0))
    return {};
  const bool was_rolled_back = rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back;
  if (was_rolled_back) return {Wanted::Kind::own_before, rollout.package};
  return {Wanted::Kind::nothing, {}};
}

bool is_deployed_to(const Deployment& deployment, const NodeRow& node, std::string_view package) {
  if (package.empty()) return false;
  const Wanted wanted = wanted_on(deployment, node);
  if (wanted.kind == Wanted::Kind::package && wanted.package == package) return true;
  const std::string& id = node.id;
  const RolloutNode* const part = deployment.rollout.find(id);
  if (deployment.is_rolling() && part != nullptr && deployment.rollout.package == package) return true;
  if (const std::optional<Deployment::Before>& before = deployment.before) {
    const auto canary = before->canaries.find(id);
    if (canary != before->canaries.end() ? canary->second == package
                                         : before->package == package && before->select.matches(node))
      return true;
  }
  // The node itself has reported what it had before, so that counts only if it is a version of this service.
  const bool may_return = deployment.is_rolling() || wanted.kind == Wanted::Kind::own_before;
  return may_return && part != nullptr && part->before == package &&
         (deployment.package == package || std::ranges::any_of(deployment.history, [&](const auto& release) {
            return release.package == package;
          }));
}

NodeSelector selector_of_ids(std::vector<std::string> ids) {
  if (ids.empty()) ids = {"!*"};  // an empty selector would mean all
  return {.nodes = std::move(ids)};
}

Value selector_value(const NodeSelector& select) { return to_stored(DeployedSelector{select}); }

}  // namespace p2p
