#include "deploy/maintenance/restart_turns.hpp"

#include <algorithm>

namespace p2p {
namespace {

/// A restart would hide from the scheduler for how long a copy that it replaces, or its replacement, has been unhealthy.
bool is_moving_copies(const Deployment& deployment) {
  return (deployment.has_number() && deployment.epochs.size() > deployment.copies->count) ||
         std::ranges::any_of(deployment.moves,
                             [](const auto& move) { return move.second != CopyMove::stuck; });
}

/// Empty if nothing else is changing the copy.
std::string obstacle_to_repair(const Deployment* deployment, RestartTurns::Circumstances circumstances) {
  if (!circumstances.has_settled) return "the writer has only just started";
  if (circumstances.is_machine_reserved) return "its machine is being restarted or drained";
  if (deployment == nullptr) return {};
  if (deployment->is_rolling()) return "a rollout is running";
  return is_moving_copies(*deployment) ? "a copy is being moved" : "";
}

}  // namespace

/// The turn passes on only after the restarted copy has been checked.
///
///  1. The copies on web-1 and web-2 are unhealthy. web-1 asks first, and gets the turn.
///  2. web-1 repeats its claim, as one that has begun, while its copy starts and warms up. web-2 has to wait.
///  3. web-1 stops asking, because its copy has been checked or its machine has died. After `claim_time`, web-2 gets the turn.
Clearance RestartTurns::decide(const MachineClaim& claim, const DeploymentTable& table,
                               Circumstances circumstances, Instant now) {
  using Verdict = Clearance::Verdict;
  std::erase_if(turns_, [now](const auto& each) { return each.second.until <= now; });
  if (claim.services.size() != 1 || claim.services[0].size() > max_name_bytes)
    return {Verdict::refused, "the claim must name one service"};
  const std::string& service = claim.services[0];
  const auto turn = turns_.find(service);
  if (turn == turns_.end() && turns_.size() >= max_turns)
    return {Verdict::wait, "too many services are being restarted"};
  if (!claim.has_begun) {
    if (std::string obstacle = obstacle_to_repair(table.find(service), circumstances); !obstacle.empty())
      return {Verdict::wait, std::move(obstacle)};
    if (turn != turns_.end()) return {Verdict::wait, "the copy on " + turn->second.node + " has the turn"};
  }
  turns_[service] = {claim.node, now + claim_time};
  return {};
}

}  // namespace p2p
