#include "deploy/maintenance/drain.hpp"

#include "deploy/rollouts/rollout.hpp"

namespace p2p {

std::optional<ReservationRequest> Drain::advance(const DeploymentTable& table, Instant now) {
  if (phase_ == Phase::refused || (phase_ == Phase::beginning && now < paused_until_)) return std::nullopt;
  if (phase_ == Phase::drained && now - drained_at_ > time_for_warnings) status_.warnings.clear();
  bool has_services = false;
  for (const Deployment& deployment : table.deployments) {
    const ServiceReport report = node_.report(deployment.service);
    if (report.readiness() == Readiness::disabled) continue;
    const bool has_epoch = deployment.epochs.contains(node_.id);
    if (has_epoch && !is_pinned(deployment))
      services_.try_emplace(deployment.service, Leaving{now, deployment.canaries.contains(node_.id)});
    has_services = has_services || has_epoch || report.is_up || !report.wanted.empty();
  }
  if (phase_ == Phase::drained || (phase_ == Phase::beginning && has_earlier_outcome(table, now)))
    return std::nullopt;
  const std::vector<NodeDrain::Move> all = moves(table, now);
  for (const NodeDrain::Move& move : all)
    if (const auto leaving = services_.find(move.service); leaving != services_.end())
      leaving->second.obstacle = move.obstacle;
  if (std::ranges::any_of(all, &NodeDrain::Move::is_needed)) {
    phase_ = Phase::moving;
    status_ = {};
    return std::nullopt;
  }
  if (!has_services) {
    finish(now);
    return std::nullopt;
  }
  phase_ = Phase::asking;
  status_.is_asking = true;
  if (!wait_) wait_.emplace(options_.longest_wait, now, options_.is_impatient);
  ReservationRequest request{.claims = {{.node = node_.id, .insists = wait_->insists(now)}},
                             .accept = options_.accept};
  request.accept.add(passing_accept_);
  return request;
}

/// Once the copy has left, its former files no longer hold it.
bool Drain::is_pinned(const Deployment& deployment) const {
  const bool has_data = deployment.epochs.contains(node_.id) &&
                        node_.report(deployment.service).has_data.value_or(deployment.had_data_on(node_.id));
  return deployment.is_pinned_on(node_.id, has_data);
}

/// Whether the table still shows how the previous drain has ended.
///
///  1. A drain ends with its copy marked as `stuck`. The operator resumes the node, and drains it again at once.
///  2. If the leader saw no pause between the two drains, it would not try the other nodes again.
///  3. So the new drain begins only when the mark is gone, or after `longest_beginning`.
bool Drain::has_earlier_outcome(const DeploymentTable& table, Instant now) const {
  return std::ranges::any_of(services_, [&](const auto& each) {
    const Deployment* const deployment = table.find(each.first);
    return deployment != nullptr && deployment->move_of(node_.id) == CopyMove::stuck &&
           now - each.second.since < longest_beginning;
  });
}

void Drain::take(const Clearance& clearance, Instant now) {
  if (phase_ != Phase::asking || !wait_) return;
  if (clearance.verdict == Clearance::Verdict::granted) {
    finish(now);
    std::ranges::copy(clearance.warnings, std::back_inserter(status_.warnings));
  } else if (std::optional<Error> refusal = wait_->refusal(clearance, now)) {
    phase_ = Phase::refused;
    status_ = {.refusal = std::move(refusal)};
  } else if (clearance.verdict != Clearance::Verdict::pending) {
    status_.waits_for = clearance.obstacle;
  }
}

void Drain::finish(Instant now) {
  if (phase_ == Phase::drained) return;
  phase_ = Phase::drained;
  drained_at_ = now;
  status_ = {};
  for (const auto& [service, leaving] : services_)
    if (leaving.is_canary && leaving.obstacle.empty())
      status_.warnings.push_back(
          service + ": its canary on " + node_.id +
          " has ended, because the replacement runs the deployed version; it needs no `deploy rollback`");
}

Drain::Drain(Node node, const NodeDrain::DrainOptions& options) : node_(std::move(node)), options_(options) {
  if (!options.is_lasting) std::swap(options_.accept, passing_accept_);
}

void Drain::join(const NodeDrain::DrainOptions& more) {
  (more.is_lasting ? options_.accept : passing_accept_).add(more.accept);
  options_.is_lasting = options_.is_lasting || more.is_lasting;
}

void Drain::pause_until(Instant end) {
  paused_until_ = end;
  status_ = {.is_asking = true, .waits_for = node_.id + " has only just started"};
}

DrainStage Drain::stage(bool runs_calls, Instant now) const {
  if (phase_ == Phase::beginning || phase_ == Phase::refused) return DrainStage::none;
  const bool is_idle = phase_ == Phase::drained && (!runs_calls || now - drained_at_ > longest_last_calls);
  return is_idle ? DrainStage::idle : DrainStage::leaving;
}

std::string Drain::lingering_program(const DeploymentTable& table, Instant now) const {
  if (phase_ != Phase::drained) return {};
  for (const Deployment& deployment : table.deployments)
    for (const ProgramFacts* program : deployment.live_programs())
      if (program->has_port && (!unlisted_at_ || now < *unlisted_at_ + program->linger) &&
          node_.report(deployment.service).is_up)
        return deployment.service;
  return {};
}

NodeDrain::Move Drain::move_of(const Deployment& deployment, const Leaving& leaving, Instant now) const {
  const std::optional<CopyMove> noted = deployment.move_of(node_.id);
  const bool has_epoch = deployment.epochs.contains(node_.id);
  const auto age = now - leaving.since;
  NodeDrain::Move move{.service = deployment.service, .nodes = deployment.select.exact_ids()};
  if (noted == CopyMove::stuck)
    move.obstacle = "no other matching machine can run it";
  else if (has_epoch && !noted && age > longest_unnoticed && std::ranges::count(move.nodes, node_.id) > 0)
    move.obstacle = "the coordinator has not placed a replacement";
  else if ((has_epoch || noted) && age > RolloutWatch::longest_start + deployment.extra_time())
    move.obstacle = "its replacement has not started";
  else if (has_epoch && phase_ == Phase::drained && noted == CopyMove::moving)
    move.obstacle = leaving.obstacle;
  move.is_moving = move.obstacle.empty() && (has_epoch || noted || node_.is_removing(deployment.service));
  move.is_program = !deployment.live_programs().empty();
  move.is_stopping = move.is_moving && node_.report(deployment.service).is_stopping;
  // An exclusive copy returns if its successor does not work.
  move.is_needed =
      move.is_moving && (noted ? noted == CopyMove::moving || deployment.is_exclusive() : has_epoch);
  move.is_moving = move.is_moving || phase_ != Phase::drained;  // no outcome before the node is drained
  return move;
}

std::vector<NodeDrain::Move> Drain::moves(const DeploymentTable& table, Instant now) const {
  std::vector<NodeDrain::Move> all;
  if (phase_ == Phase::refused) return all;
  for (const auto& [service, leaving] : services_)
    if (const Deployment* const deployment = table.find(service);
        deployment != nullptr && deployment->has_number() && !is_pinned(*deployment))
      all.push_back(move_of(*deployment, leaving, now));
  // Clients of earlier releases wait only while a copy is moving.
  if (all.empty() && phase_ == Phase::asking)
    for (const Deployment& deployment : table.deployments)
      if (node_.report(deployment.service).is_up)
        all.push_back({.service = deployment.service, .nodes = {node_.id}, .is_moving = true});
  return all;
}

}  // namespace p2p
