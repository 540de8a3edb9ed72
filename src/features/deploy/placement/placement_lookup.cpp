#include "deploy/placement/placement_lookup.hpp"

#include <algorithm>
#include <set>

#include "base/time/calendar_time.hpp"
#include "deploy/data/data_warnings.hpp"

namespace p2p {
namespace {

/// During a clean shutdown, a node announces that it is draining, and then leaves.
bool is_in_planned_move(const Deployment& deployment, const ClusterView& view) {
  if (deployment.is_rolling()) return deployment.before && !deployment.before->package.empty();
  for (const auto& [id, move] : deployment.moves)
    if (move != CopyMove::stuck) return true;
  return std::ranges::any_of(deployment.epochs, [&](const auto& held) {
    const ClusterMember* const holder = view.find(held.first);
    if (holder == nullptr) return false;
    return holder->status == MemberStatus::left ||
           (holder->is_living() && holder->draining() && !deployment.move_of(holder->id));
  });
}

}  // namespace

std::optional<std::uint64_t> PlacementLookup::epoch(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return std::nullopt;
  if (const auto held = deployment->epochs.find(node); held != deployment->epochs.end()) return held->second;
  const ClusterViewPtr view = node_.peers.machines();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr || deployment->is_exclusive()) return std::nullopt;
  // Nodes report their services folder themselves, so that is trusted only in local mode.
  NodeRows rows = node_.leadership.is_networked() ? NodeRows() : fleet_.neighbours_of(*member);
  rows.push_back(node_.view.row_of(*member));
  for (const NodeRow& row : rows)
    if (deployment->is_placed_on(row)) {
      const auto held = deployment->epochs.find(row.id);
      return held == deployment->epochs.end() ? 0 : held->second;
    }
  return std::nullopt;
}

Placements::Choice PlacementLookup::choice(std::string_view folder) {
  if (table_.snapshot().version == 0) table_.refresh();  // a job that resumes asks before the first tick
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return Choice::never_deployed;
  if (deployment->package.empty()) return Choice::removed;
  return deployment->can_be_claimed() ? Choice::claimed : Choice::assigned;
}

bool PlacementLookup::keeps_inherited(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment == nullptr || deployment->was_first_undone() || deployment->is_first_unfinished();
}

/// A row that this release cannot read may have a number of copies. Its service then has no epoch, so an exclusive one gets
/// no lease, even in local mode.
bool PlacementLookup::has_number(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr ? deployment->has_number() : !table_.snapshot().check_readable(folder);
}

/// A removed deployment stays in the table until that is full.
std::function<bool(const std::string&)> PlacementLookup::placed_so_far() const {
  std::set<std::string> known;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (table_.snapshot().last_epoch > 0) known.insert(deployment.service);
  for (const SkippedEntry& row : skipped_entries(table_.snapshot())) known.insert(row.name);
  if (known.size() >= DeploymentTable::max_deployments || table_.is_file_unreadable())
    return [](const std::string&) { return true; };
  return [known](const std::string& folder) { return known.contains(folder); };
}

Failover PlacementLookup::failover(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr ? deployment->failover() : Failover();
}

bool PlacementLookup::is_rolling(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr && deployment->is_rolling();
}

bool PlacementLookup::has_missed_data(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr || !may_miss_data(*deployment)) return false;
  const MissedData missed = missed_data(*deployment, node_.view.known_nodes());
  return std::ranges::count(missed.lost_on, node) > 0 ||
         (!missed.left_on.empty() && std::ranges::count(missed.left_on, node) == 0);
}

std::map<std::string, bool> PlacementLookup::exclusive_services() const {
  std::map<std::string, bool> all;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (deployment.is_exclusive())
      all[deployment.service] = is_in_planned_move(deployment, *node_.peers.members());
  return all;
}

std::vector<Placements::Program> PlacementLookup::programs() const {
  std::vector<Program> all;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const std::vector<const ProgramFacts*> live = deployment.live_programs();
    if (live.empty()) continue;
    all.push_back({.folder = deployment.service,
                   .relay = static_cast<std::uint16_t>(live.front()->relay),
                   .has_port = std::ranges::any_of(live, &ProgramFacts::has_port),
                   .is_http = live.front()->is_http,
                   .replace_after = deployment.copies.value_or(Copies()).replace_after});
  }
  return all;
}

bool PlacementLookup::may_be_stopping(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return false;
  // A rollback takes the service from the nodes that the rollout has added, and lasts until they have stopped it.
  if (deployment->rollout.is_rolling_back && deployment->rollout.has_reached(node))
    return !deployment->live_programs().empty();
  if (std::ranges::count(deployment->rollout.removes, node) == 0) return false;
  const auto age = node_.clock.wall() - read_rfc3339(deployment->at).value_or(WallTime());
  return std::ranges::any_of(deployment->programs,
                             [age](const auto& each) { return age < each.second.longest_change; });
}

}  // namespace p2p
