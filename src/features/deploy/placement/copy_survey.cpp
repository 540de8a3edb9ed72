#include "deploy/placement/copy_survey.hpp"

#include "deploy/placement/placement.hpp"
#include "deploy/plans/program_plan.hpp"

namespace p2p {
namespace {

/// Gossip tells it later than the node's report does.
bool refuses_calls(const FleetNode& node) {
  return node.drain == DrainStage::idle ||
         (node.row.state == "draining" && node.drain == DrainStage::leaving);
}

KnownCopy known_copy(const Deployment& deployment, const FleetNode& node, Instant fresh_from) {
  using enum KnownCopy::State;
  if (node.is_off) return {node.id, off, "its machine is off"};
  if (node.is_silent) return {node.id, silent, "its node does not respond"};
  if (node.heard_at < fresh_from) return {node.id, unheard, "its node has not reported yet"};
  const bool is_drained = refuses_calls(node);
  const ServiceReport* const report = node.report(deployment.service);
  if (report == nullptr || (report->state == ServiceState::absent && !report->is_up)) {
    const bool is_due = node.problem.empty() && (deployment.has_number() || deployment.is_rolling());
    return {node.id, is_due ? starting : unready, "it is not installed", is_drained};
  }
  // It was stopped for a move that has found no other node.
  if (deployment.is_exclusive() && deployment.move_of(node.id) == CopyMove::stuck &&
      report->state == ServiceState::starting && report->readiness() == Readiness::failed)
    return {node.id, starting, "it is starting again", is_drained};
  if (report->readiness() != Readiness::ready)
    return {node.id, is_on_its_way(report->readiness()) ? starting : unready, report->unready_reason(),
            is_drained};
  if (!is_drained && node.row.state == "draining") return {node.id, unheard, "its node is being resumed"};
  return {node.id, ready, {}, is_drained};
}

/// A copy with a broken method or a crashed task cannot stand in for one that works. If all copies have such a fault, they
/// still do the rest of the service's work, and count as ready.
void discount_impaired_copies(ServiceCopies& service, const FleetNodes& fleet) {
  const auto impairment = [&](const KnownCopy& copy) {
    return copy.state == KnownCopy::State::ready
               ? find_node(fleet, copy.node)->report(service.service)->impairment
               : std::string();
  };
  const auto works = [&](const KnownCopy& copy) { return copy.serves() && impairment(copy).empty(); };
  if (std::ranges::none_of(service.copies, works)) return;
  for (KnownCopy& copy : service.copies)
    if (std::string reason = impairment(copy); !reason.empty()) {
      copy.state = KnownCopy::State::unready;
      copy.reason = std::move(reason);
    }
}

/// A rollout may be replacing a service of another kind, and a version that is still starting ends with its node.
bool outlives_nodes(const Deployment& deployment, const FleetNodes& fleet) {
  return deployment.programs.contains(deployment.package) && !deployment.is_exclusive() &&
         !deployment.is_rolling() && std::ranges::none_of(fleet, [&](const FleetNode& node) {
           const ServiceReport* const report = node.report(deployment.service);
           return report != nullptr && report->ends_with_node;
         });
}

}  // namespace

bool holds_copy(const Deployment& deployment, const FleetNode& node) {
  if (deployment.move_of(node.id) == CopyMove::stopping) return false;
  if (deployment.has_number() ? deployment.epochs.contains(node.id) : deployment.is_placed_on(node.row))
    return true;
  return !deployment.is_exclusive() && std::ranges::any_of(node.neighbours, [&](const NodeRow& row) {
    return deployment.is_placed_on(row);
  });
}

Availability survey_copies(const DeploymentTable& table, const FleetNodes& fleet, const MayPlace& may_place,
                           Instant fresh_from) {
  Availability all;
  for (const Deployment& deployment : table.deployments) {
    if (deployment.package.empty()) continue;
    ServiceCopies& service = all.services.emplace_back(
        ServiceCopies{.service = deployment.service,
                      .can_move = deployment.has_number() && !deployment.is_stateful(),
                      .is_exclusive = deployment.is_exclusive(),
                      .failover = deployment.failover().setting,
                      .is_stateful = deployment.is_stateful()});
    service.is_stateless = deployment.is_stateless();
    if (!deployment.has_number()) service.runs_on = deployment.candidates();
    if (deployment.copies) {
      service.among = deployment.copies->among;
      service.credential = deployment.copies->credential;
    }
    for (const auto& [id, move] : deployment.moves)
      if (move == CopyMove::moving || (move == CopyMove::stopping && service.is_exclusive))
        service.moving_from.push_back(id);
    const bool must_be_direct = needs_direct_nodes(deployment, fleet);
    service.outlives_nodes = outlives_nodes(deployment, fleet);
    for (const FleetNode& node : fleet) {
      const bool is_unlisted = must_be_direct && node.row.dials_out;
      if (service.runs_on && !service.is_stateless && service.runs_on->matches(node.row))
        service.matching.insert(node.id);
      if (holds_copy(deployment, node)) {
        service.copies.push_back(known_copy(deployment, node, fresh_from));
        service.copies.back().is_unlisted = is_unlisted;
        service.copies.back().has_data = node.has_data(deployment);
        service.copies.back().is_pinned = node.pins(deployment);
        service.copies.back().awaits_data =
            service.is_stateful && deployment.had_data_on(node.id) && !node.has_data(deployment);
        service.copies.back().is_deselected = service.among && !node.pins(deployment) &&
                                              node.neighbours.empty() && !service.among->matches(node.row);
        if (const ServiceReport* const own = node.report(deployment.service);
            own != nullptr && node.responds())
          service.is_warming_up =
              service.is_warming_up || own->is_recovering || own->readiness() == Readiness::warming_up;
        if (const ServiceReport* const report = node.report(deployment.service);
            report != nullptr && !report->name.empty())
          service.names.insert(report->name);
      } else if (service.can_move && !is_unlisted && deployment.candidates().matches(node.row) &&
                 may_place(deployment, node.id)) {
        if (can_take_copy(node))
          service.spares.push_back(node.id);
        else if (node.drain != DrainStage::leaving || refuses_calls(node) || !node.responds())
          service.absent_spares.push_back(node.id);
      }
    }
    discount_impaired_copies(service, fleet);
  }
  return all;
}

}  // namespace p2p
