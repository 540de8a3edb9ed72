// Deployments of exclusive services: their failover time, and their planned moves.
#include "deploy/deployments.hpp"
#include "fleet/format_permit.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

/// A node that stops in order announces that it is draining, and then leaves.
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

Failover Deployments::failover(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr ? deployment->failover() : Failover();
}

bool Deployments::is_rolling(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr && deployment->is_rolling();
}

std::map<std::string, bool> Deployments::exclusive_services() const {
  std::map<std::string, bool> all;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (deployment.is_exclusive())
      all[deployment.service] = is_in_planned_move(deployment, *node_.peers.members());
  return all;
}

/// An older writer would grant longer leases than its successor waits for.
Result<void> Deployments::permit_failover(const Deployment& next, bool is_dry_run) {
  if (!next.has_short_failover() || failover(next.service).setting < default_failover) return {};
  if (auto checked = check_format_5(node_.leadership, node_.peers, node_.state); !checked)
    return fail(checked.error().code(), "failover: " + checked.error().message(), checked.error().detail());
  return is_dry_run ? Result<void>() : raise_format_for_databases(node_.state);
}

bool Deployments::watch_failovers() {
  const DeploymentTable& table = table_.snapshot();
  if (!has_failover_format_ && node_.leadership.signer().may_sign() &&
      std::ranges::any_of(table.deployments, &Deployment::has_short_failover))
    format_writes_.replace([&state = node_.state] { return raise_format_for_databases(state); },
                           [this](const Result<void>& raised) {
                             has_failover_format_ = raised.has_value();
                             if (!raised) stalled_ = raised.error().message();
                           });
  const std::string_view term = node_.leadership.store().term();
  if (std::exchange(failover_term_, term) != term || !node_.leadership.is_leader()) failovers_ = {};
  return failovers_.observe(table, node_.clock.now());
}

}  // namespace p2p
