// Deployments: planned work. The survey of all copies, the writer's reservations, and the drain of this node.
#include "base/files/disk_wait.hpp"
#include "deploy/deployments.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

/// Of each service, for a reservation. One ready copy is enough, so a service that runs everywhere costs no more.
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

bool Deployments::has_services() const {
  return std::ranges::any_of(table_.snapshot().deployments,
                             [](const Deployment& each) { return !each.package.empty(); });
}

Availability Deployments::availability(Instant fresh_from) const {
  Availability all = reported_copies(fresh_from);
  placer_.reservations().mark(all, node_.clock.now());
  return all;
}

Availability Deployments::reported_copies(Instant fresh_from) const {
  Availability all =
      survey_copies(table_.snapshot(), fleet(), std::bind_front(&Deployments::may_place, this), fresh_from);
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

void Deployments::survey(std::move_only_function<void(const Availability&)> done) {
  refresh_table();
  if (!has_services()) return done({});
  std::vector<std::string> holders;
  for (const FleetNode& node : fleet()) {
    const auto is_there = [&](const Deployment& deployment) { return holds_copy(deployment, node); };
    if (!node.is_off && node.id != node_.facts.node_id &&
        std::ranges::any_of(table_.snapshot().deployments, is_there))
      holders.push_back(node.id);
  }
  reports_.refresh(
      std::move(holders), {}, table_.snapshot().version, {},
      [this, began = node_.clock.now(), done = std::move(done)]() mutable { done(availability(began)); });
}

void Deployments::decide_claims(const std::string& from, const ReservationRequest& request,
                                ReservationLink::Done done) {
  open_claims_.push_back({from, request, std::move(done)});
  if (open_claims_.size() == 1) begin_claim_round();
}

/// The requests of a batch of machines share one look at the fleet. A node that is slow to report does not delay them: its
/// copies count as unknown until the next round.
void Deployments::begin_claim_round() {
  std::set<std::string> claimed;
  for (const OpenClaims& open : open_claims_)
    for (const MachineClaim& claim : open.request.claims) claimed.insert(claim.node);
  const auto end = [this, count = std::make_shared<std::size_t>(open_claims_.size())] {
    if (*count > 0 && !node_.is_stopping) end_claim_round(std::exchange(*count, 0));
  };
  if (claimed.empty()) return node_.loop.post(end);
  FleetNodes nodes = fleet();
  placer_.reservations().mark(nodes, node_.clock.now());
  node_.loop.post_at(node_.clock.now() + longest_poll_wait, end);
  poll(nodes_to_poll(claimed, table_.snapshot(), nodes), [this, end] { node_.loop.post(end); });
}

void Deployments::end_claim_round(std::size_t count) {
  // The version that is being written may stop a copy on which a clearance would rely.
  if (store_.writes().is_busy() && check_disk_responds())
    return store_.writes().after_writes([this, count](const Result<void>&) { end_claim_round(count); });
  const Instant now = node_.clock.now();
  placer_.tick(node_.leadership.is_leader(), now);
  std::optional<Availability> copies;
  for (; count > 0; --count) {
    const OpenClaims& open = open_claims_.front();  // stays in the list while `done` may add to it
    if (!copies && !open.request.claims.empty()) copies = reported_copies(now - CopyPlacer::max_report_age);
    open.done(placer_.reserve(open.from, open.request, copies.value_or(Availability()), now));
    open_claims_.pop_front();
  }
  if (!open_claims_.empty()) begin_claim_round();
}

// ---------------------------------------------------------------- this node's drain

Drain& Deployments::begin_drain(const DrainOptions& options) {
  if (!drain_ || drain_->phase() == Drain::Phase::refused)
    drain_ = std::make_shared<Drain>(
        Drain::Node{node_.facts.node_id, std::bind_front(&ServiceKeeper::report, &keeper_),
                    std::bind_front(&ServiceKeeper::is_removing, &keeper_)},
        options);
  return *drain_;
}

void Deployments::set_drained(bool is_drained) {
  if (is_drained)
    begin_drain({}).finish(node_.clock.now());
  else if (std::exchange(drain_, nullptr) && has_services())
    link_.send({}, [](const Clearances&) {});  // its claim would also lapse by itself
  refuse_calls_(is_drained);
}

void Deployments::drain_after_moves(const DrainOptions& options) {
  Drain& drain = begin_drain(options);
  if (options.policy == OutagePolicy::refuse) drain.keep_available();
  continue_drain();
}

void Deployments::continue_drain() {
  if (!drain_ || node_.is_stopping) return;
  const std::optional<ReservationRequest> request = drain_->advance(table_.snapshot(), node_.clock.now());
  if (drain_->phase() == Drain::Phase::drained) return refuse_calls_after_drain();
  if (!request || asking_drain_.lock() == drain_) return;
  asking_drain_ = drain_;
  link_.send(*request, [this, asked = asking_drain_](const Clearances& clearances) {
    if (asked.expired() || node_.is_stopping) return;
    asking_drain_.reset();
    drain_->take(clearances.at(node_.facts.node_id), node_.clock.now());
    if (drain_->phase() == Drain::Phase::drained) refuse_calls_after_drain();
  });
}

NodeDrain::DrainStatus Deployments::drain_status() const {
  if (!drain_) return {};
  DrainStatus status = drain_->status();
  if (const std::string name = drain_->lingering_program(table_.snapshot(), node_.clock.now());
      !name.empty()) {
    status.is_lingering = true;
    status.waits_for = name + " may still be finishing requests";
  }
  if (std::string stale = node_.services.stale_proxies_text(); !stale.empty())
    status.warnings.push_back(std::move(stale));
  return status;
}

DrainStage Deployments::drain_stage() const {
  return drain_ ? drain_->stage(node_.view.running_calls() > 0, node_.clock.now()) : DrainStage::none;
}

std::vector<NodeDrain::Move> Deployments::moves() const {
  return drain_ ? drain_->moves(table_.snapshot(), node_.clock.now()) : std::vector<Move>();
}

}  // namespace p2p
