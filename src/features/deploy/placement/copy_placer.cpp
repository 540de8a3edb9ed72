#include "deploy/placement/copy_placer.hpp"

#include <utility>

#include <fmt/format.h>

#include "deploy/routes/deployment_page.hpp"
#include "model/value_text.hpp"

namespace p2p {

/// A leader must not act on what it knew before a pause.
///
///  1. The leader's process is frozen for a minute. Meanwhile its reports of all nodes become old.
///  2. It continues. By those reports, every copy has been silent for longer than its `replace_after`.
///  3. It notices the gap between two ticks, forgets its watches, and waits for `leader_settles`, as a new leader does.
void CopyPlacer::tick(bool is_leader, Instant now) {
  if (now - std::exchange(ticked_at_, now) > leader_settles || !is_leader) {
    leading_since_.reset();
    has_advanced_ = false;
    watches_.clear();
    short_since_.clear();
  }
  if (is_leader && !leading_since_) leading_since_ = now;
}

bool CopyPlacer::has_settled(Instant now) const {
  return leading_since_ && now - *leading_since_ >= leader_settles && now - ticked_at_ <= leader_settles;
}

/// Whether the leader reaches none of at least two other nodes. One broken network is more likely than the death of all of them.
///
///  1. The leader's network cable is pulled. The copies on web-1 and web-2 continue to serve.
///  2. To the leader both look lost, and it is the only node that could take their copies.
///  3. It moves nothing, so no copy has to stop when the network returns.
bool CopyPlacer::is_isolated(const FleetNodes& fleet) const {
  std::size_t unreachable = 0;
  for (const FleetNode& node : fleet) {
    if (node.id == self_) continue;
    if (node.responds()) return false;
    if (node.row.status != "left") ++unreachable;
  }
  return unreachable > 1;
}

std::vector<Deployment> CopyPlacer::advance(const DeploymentTable& table, FleetNodes& fleet, Instant now) {
  std::vector<Deployment> changed;
  if (!std::exchange(has_advanced_, true))
    for (const Deployment& deployment : table.deployments)
      watches_.try_emplace(deployment.service, leading_since_.value_or(now));
  if (is_isolated(fleet)) {
    watches_.clear();
    return changed;
  }
  reservations_.mark(fleet, now);
  for (const Deployment& deployment : table.deployments) {
    if (deployment.copies && ready_copies(deployment, fleet) < deployment.copies->count)
      short_since_.try_emplace(deployment.service, now);
    else
      short_since_.erase(deployment.service);
    const auto is_allowed = [&](const std::string& id) { return may_place_(deployment, id); };
    if (!deployment.copies)
      watches_.erase(deployment.service);
    else if (auto next = watches_[deployment.service].advance(deployment, fleet, is_allowed, now))
      changed.push_back(*std::move(next));
  }
  return changed;
}

Clearances CopyPlacer::reserve(const std::string& from, const ReservationRequest& request,
                               Availability copies, Instant now) {
  using enum Reservations::Authority;
  if (!leading_since_) return reservations_.decide(from, request, std::move(copies), none, now);
  Clearances all =
      reservations_.decide(from, request, std::move(copies), has_settled(now) ? writer : new_writer, now);
  if (request.job.empty() && all.contains(from)) explain_stuck_copies(from, all.at(from));
  return all;
}

void CopyPlacer::explain_stuck_copies(const std::string& node, Clearance& clearance) const {
  for (const auto& [service, watch] : watches_) {
    const std::string failures = watch.failed_replacements(node);
    if (failures.empty()) continue;
    clearance.warnings.push_back(fmt::format("{} did not work on {}", service, failures));
    if (clearance.verdict == Clearance::Verdict::blocked)
      clearance.obstacle += "; " + clearance.warnings.back();
  }
}

/// A copy that is unhealthy or cut off from its store is a problem of its own node, and is not listed twice.
std::string CopyPlacer::shortfall(const Deployment& deployment, const FleetNodes& fleet, Instant now) const {
  if (const std::string text = shortfall_of(deployment, fleet); !text.empty())
    return text +
           (is_isolated(fleet) ? "; nothing is moved while the coordinator reaches no other node" : "");
  const auto since = short_since_.find(deployment.service);
  if (!deployment.copies || since == short_since_.end() || now - since->second < longest_unready) return {};
  if (deployment.is_rolling()) return {};  // the rollout judges the copies that it starts
  std::vector<std::string> causes;
  for (const FleetNode& node : fleet) {
    if (!deployment.epochs.contains(node.id)) continue;
    const ServiceReport* const report = node.report(deployment.service);
    if (report == nullptr || !node.responds())
      causes.push_back("no response from " + node.id);
    else if (node.row.state == "draining")
      causes.push_back(node.id + " is drained");
    else if (const Readiness readiness = report->readiness(); readiness != Readiness::ready &&
                                                              readiness != Readiness::unhealthy &&
                                                              readiness != Readiness::lacks_store)
      causes.push_back(fmt::format("on {}, {}", node.id, report->unready_reason()));
  }
  const std::size_t wanted = deployment.copies->count;
  if (causes.empty() || ready_copies(deployment, fleet) >= wanted) return {};
  return fmt::format("{} of {} {} ready; {}", ready_copies(deployment, fleet), wanted,
                     wanted == 1 ? "copy" : "copies", names_text(causes));
}

}  // namespace p2p
