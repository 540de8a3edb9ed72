#include "deploy/maintenance/reservation_server.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/files/disk_wait.hpp"

namespace p2p {
namespace {

/// A reservation asks at most so many other holders of each service. It needs only one ready copy, so a service that runs
/// everywhere need not cost more.
constexpr std::size_t max_polled_holders = 32;
constexpr std::chrono::seconds longest_poll_wait{1};

std::set<std::string> nodes_to_poll(const std::set<std::string>& claimed, const DeploymentTable& table,
                                    const FleetNodes& fleet) {
  std::set<std::string> polled;
  for (const Deployment& deployment : table.deployments) {
    std::size_t others = 0;
    for (const FleetNode& node : fleet) {
      const bool is_claimed = claimed.contains(node.id);
      if (node.is_off || (!is_claimed && others == max_polled_holders) || !holds_copy(deployment, node))
        continue;
      polled.insert(node.id);
      const bool is_usable =
          node.responds() && node.claim == FleetNode::Claim::none && node.row.state != "draining";
      if (!is_claimed && is_usable && (node.reports.empty() || node.has_ready(deployment.service))) ++others;
    }
  }
  return polled;
}

}  // namespace

bool ReservationServer::has_services() const {
  return std::ranges::any_of(table_.snapshot().deployments,
                             [](const Deployment& each) { return !each.package.empty(); });
}

Availability ReservationServer::availability(Instant fresh_from) const {
  Availability all = reported_copies(fresh_from);
  scheduler_.placer().reservations().mark(all, node_.clock.now());
  return all;
}

Availability ReservationServer::reported_copies(Instant fresh_from) const {
  Availability all = survey_copies(table_.snapshot(), fleet_.nodes(),
                                   std::bind_front(&CopyScheduler::may_place, &scheduler_), fresh_from);
  const Leadership& leadership = node_.leadership;
  const ClusterViewPtr view = node_.peers.members();
  if (!leadership.is_networked()) return all;
  const std::vector<std::string>& coordinators = leadership.coordinators();
  const ClusterMember* const writer = leadership.coordinator_in(*view);
  all.has_writer = leadership.is_leader() ||
                   (writer != nullptr && (coordinators.size() == 2 ? writer->id == coordinators.front()
                                                                   : !leadership.store().is_down()));
  if (all.has_writer && writer != nullptr && coordinators.size() < 3) all.only_writer = writer->id;
  for (ServiceCopies& service : all.services) service.can_move = service.can_move && all.has_writer;
  return all;
}

void ReservationServer::survey(std::move_only_function<void(const Availability&)> done) {
  table_.refresh();
  if (!has_services()) return done({});
  std::vector<std::string> holders;
  for (const FleetNode& node : fleet_.nodes()) {
    const auto is_there = [&](const Deployment& deployment) { return holds_copy(deployment, node); };
    if (!node.is_off && node.id != node_.facts.node_id &&
        std::ranges::any_of(table_.snapshot().deployments, is_there))
      holders.push_back(node.id);
  }
  fleet_.survey(std::move(holders), [this, began = node_.clock.now(), done = std::move(done)]() mutable {
    done(availability(began));
  });
}

void ReservationServer::decide_claims(const std::string& from, const ReservationRequest& request,
                                      ReservationLink::Done done) {
  if (request.claims.size() == 1 && request.claims[0].kind == MachineClaim::Kind::repair)
    return node_.loop.post([this, claim = request.claims[0], done = std::move(done)] {
      if (!node_.is_stopping) done({{claim.node, decide_repair(claim)}});
    });
  open_claims_.push_back({from, request, std::move(done)});
  if (open_claims_.size() == 1) begin_claim_round();
}

Clearance ReservationServer::decide_repair(const MachineClaim& claim) {
  const Instant now = node_.clock.now();
  if (!node_.leadership.is_leader())
    return {Clearance::Verdict::blocked, "no writer of this release responds"};
  FleetNodes machine{{.id = claim.node}};
  scheduler_.placer().reservations().mark(machine, now);
  return restart_turns_.decide(claim, table_.snapshot(),
                               {.has_settled = scheduler_.placer().has_settled(now),
                                .is_machine_reserved = machine[0].claim != FleetNode::Claim::none},
                               now);
}

/// Claims that arrive together are decided from one poll of the nodes. A node that is slow to report does not delay them: its
/// copies count as unknown until the next round.
void ReservationServer::begin_claim_round() {
  std::set<std::string> claimed;
  for (const OpenClaims& open : open_claims_)
    for (const MachineClaim& claim : open.request.claims) claimed.insert(claim.node);
  const auto end = [this, count = std::make_shared<std::size_t>(open_claims_.size())] {
    if (*count > 0 && !node_.is_stopping) end_claim_round(std::exchange(*count, 0));
  };
  if (claimed.empty()) return node_.loop.post(end);
  FleetNodes nodes = fleet_.nodes();
  scheduler_.placer().reservations().mark(nodes, node_.clock.now());
  node_.loop.post_at(node_.clock.now() + longest_poll_wait, end);
  fleet_.poll(nodes_to_poll(claimed, table_.snapshot(), nodes), [this, end] { node_.loop.post(end); });
}

void ReservationServer::end_claim_round(std::size_t count) {
  // The version that is being written may stop a copy on which a clearance would rely.
  if (table_.writes().is_busy() && check_disk_responds())
    return table_.writes().after_writes([this, count](const Result<void>&) { end_claim_round(count); });
  const Instant now = node_.clock.now();
  scheduler_.placer().tick(node_.leadership.is_leader(), now);
  std::optional<Availability> copies;
  for (; count > 0; --count) {
    const OpenClaims& open = open_claims_.front();  // stays in the list while `done` may add to it
    if (!copies && !open.request.claims.empty()) copies = reported_copies(now - CopyPlacer::max_report_age);
    open.done(scheduler_.placer().reserve(open.from, open.request, copies.value_or(Availability()), now));
    open_claims_.pop_front();
  }
  if (!open_claims_.empty()) begin_claim_round();
}

}  // namespace p2p
