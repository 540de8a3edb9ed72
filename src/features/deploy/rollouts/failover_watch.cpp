#include "deploy/rollouts/failover_watch.hpp"

namespace p2p {

bool FailoverWatch::has_lapsed(const Deployment& deployment, Instant now) const {
  const auto known = shortened_.find(deployment.service);
  return known != shortened_.end() && known->second.setting == deployment.failover().setting &&
         now - known->second.since >= default_failover;
}

bool FailoverWatch::observe(const DeploymentTable& table, Instant now) {
  bool is_due = false;
  for (const Deployment& deployment : table.deployments) {
    if (!deployment.earlier_failover) {
      shortened_.erase(deployment.service);
      continue;
    }
    const Shortened current{deployment.failover().setting, now};
    Shortened& known = shortened_.try_emplace(deployment.service, current).first->second;
    if (known.setting != current.setting) known = current;
    is_due = is_due || has_lapsed(deployment, now);
  }
  return is_due;
}

/// Leases that were granted under a longer failover time outlive the change that shortens it.
///
///  1. A service has the default failover time of 40 s, and its holder renews its lease.
///  2. A user deploys it with a failover time of 10 s. The table keeps the 40 s as `earlier_failover`.
///  3. The writer dies. Its successor reads `earlier_failover`, and waits 40 s before it gives the lease to another node.
///  4. When one writer has seen the shorter time for 40 s, no longer lease is left, and its next change drops the entry.
void FailoverWatch::carry_over(const DeploymentTable& before, DeploymentTable& after, Instant now) const {
  for (Deployment& next : after.deployments) {
    next.earlier_failover.reset();
    const Deployment* const old = next.has_short_failover() ? before.find(next.service) : nullptr;
    if (old == nullptr) continue;
    const auto longest = has_lapsed(*old, now) ? old->failover().setting : old->failover().longest;
    if (longest > next.failover().setting) next.earlier_failover = longest;
  }
}

}  // namespace p2p
