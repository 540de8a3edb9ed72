// Deployments: planned work. The survey of all copies, the writer's reservations, and the drain of this node.
#include "deploy/deployments.hpp"

namespace p2p {
namespace {

/// Of each service, for a reservation. One ready copy is enough, so a service that runs everywhere costs no more.
constexpr std::size_t max_polled_holders = 32;
constexpr std::chrono::seconds longest_poll_wait{1};

std::set<std::string> nodes_to_poll(const ReservationRequest& request, const DeploymentTable& table,
                                    const FleetNodes& fleet) {
  std::set<std::string> claimed;
  for (const MachineClaim& claim : request.claims) claimed.insert(claim.node);
  std::set<std::string> polled;
  for (const Deployment& deployment : table.deployments) {
    std::size_t others = 0;
    for (const FleetNode& node : fleet) {
      const bool is_claimed = claimed.contains(node.id);
      if (node.is_off || (!is_claimed && others == max_polled_holders) || !holds_copy(deployment, node))
        continue;
      polled.insert(node.id);
      if (!is_claimed && (node.reports.empty() || node.has_ready(deployment.service))) ++others;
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
  Availability all =
      survey_copies(table_.snapshot(), fleet(), std::bind_front(&Deployments::may_place, this), fresh_from);
  const Leadership& leadership = node_.leadership;
  const ClusterViewPtr view = node_.peers.members();
  if (const ClusterMember* const writer = leadership.coordinator_in(*view);
      writer != nullptr && leadership.is_networked() && leadership.coordinators().size() < 3)
    all.only_writer = writer->id;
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

/// A node that is slow to report does not delay the response. Its copies count as unknown until the next request.
void Deployments::decide_claims(const std::string& from, const ReservationRequest& request,
                                ReservationLink::Done done) {
  const auto decide = [this, from, request, once = std::make_shared<ReservationLink::Done>(std::move(done))] {
    if (!*once || node_.is_stopping) return;
    const Instant now = node_.clock.now();
    placer_.tick(node_.leadership.is_leader(), now);
    std::exchange(*once,
                  {})(placer_.reserve(from, request, availability(now - CopyPlacer::max_report_age), now));
  };
  node_.loop.post_at(node_.clock.now() + longest_poll_wait, decide);
  poll(request.claims.empty() ? std::set<std::string>() : nodes_to_poll(request, table_.snapshot(), fleet()),
       [this, decide] { node_.loop.post(decide); });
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
  if (drain_->phase() == Drain::Phase::drained) return refuse_calls_(true);
  if (!request || asking_drain_.lock() == drain_) return;
  asking_drain_ = drain_;
  link_.send(*request, [this, asked = asking_drain_](const Clearances& clearances) {
    if (asked.expired() || node_.is_stopping) return;
    asking_drain_.reset();
    drain_->take(clearances.at(node_.facts.node_id), node_.clock.now());
    if (drain_->phase() == Drain::Phase::drained) refuse_calls_(true);
  });
}

DrainStage Deployments::drain_stage() const {
  return drain_ ? drain_->stage(node_.view.running_calls() > 0, node_.clock.now()) : DrainStage::none;
}

std::vector<Placements::Move> Deployments::moves() const {
  return drain_ ? drain_->moves(table_.snapshot(), node_.clock.now()) : std::vector<Move>();
}

}  // namespace p2p
