#include "deploy/maintenance/drainer.hpp"

#include <optional>
#include <utility>

#include "fleet/left_data.hpp"
#include "framework/service_registry.hpp"

namespace p2p {

Drain& Drainer::begin_drain(const DrainOptions& options) {
  if (!drain_ || drain_->phase() == Drain::Phase::refused)
    drain_ = std::make_shared<Drain>(
        Drain::Node{node_.facts.node_id, std::bind_front(&ServiceKeeper::report, &keeper_),
                    std::bind_front(&ServiceKeeper::is_removing, &keeper_)},
        options);
  return *drain_;
}

void Drainer::set_drained(bool is_drained) {
  if (is_drained)
    begin_drain({}).finish(node_.clock.now());
  else if (std::exchange(drain_, nullptr) && maintenance_.has_services())
    maintenance_.reserve({}, [](const Clearances&) {});  // its claim would also lapse by itself
  refuse_calls_(is_drained);
}

void Drainer::drain_after_moves(const DrainOptions& options) {
  if (!drain_) data_.refresh(DataWatch::all_services, [] {});
  Drain& drain = begin_drain(options);
  if (options.policy == OutagePolicy::refuse) drain.keep_available();
  continue_drain();
}

void Drainer::continue_drain() {
  if (!drain_ || node_.is_stopping) return;
  const std::optional<ReservationRequest> request = drain_->advance(table_.snapshot(), node_.clock.now());
  if (drain_->phase() == Drain::Phase::drained) return refuse_calls_after_drain();
  if (!request || asking_drain_.lock() == drain_) return;
  asking_drain_ = drain_;
  maintenance_.reserve(*request, [this, asked = asking_drain_](const Clearances& clearances) {
    if (asked.expired() || node_.is_stopping) return;
    asking_drain_.reset();
    drain_->take(clearances.at(node_.facts.node_id), node_.clock.now());
    if (drain_->phase() == Drain::Phase::drained) refuse_calls_after_drain();
  });
}

/// Proxies drop the copies that stay on a drained node, if there are others.
void Drainer::refuse_calls_after_drain() {
  refuse_calls_(true);
  if (unlisting_drain_.lock() == drain_) return;
  unlisting_drain_ = drain_;
  const auto confirmed = [this, drain = unlisting_drain_] {
    if (!drain.expired()) drain_->note_unlisted(node_.clock.now());
  };
  if (node_.services.program_listings().all().empty() || !node_.services.program_listings().confirm)
    return confirmed();
  node_.services.program_listings().confirm(confirmed);
}

NodeDrain::DrainStatus Drainer::drain_status() const {
  if (!drain_) return {};
  DrainStatus status = drain_->status();
  if (const std::string name = drain_->lingering_program(table_.snapshot(), node_.clock.now());
      !name.empty()) {
    status.is_lingering = true;
    status.waits_for = name + " may still be finishing requests";
  }
  if (std::string stale = node_.services.program_listings().stale_proxies_text(); !stale.empty())
    status.warnings.push_back(std::move(stale));
  for (const Move& move : moves())
    if (std::optional<std::string> warning = data_warning(move))
      status.warnings.push_back(*std::move(warning));
  const bool had_programs =
      !node_.services.program_listings().all().empty() || std::ranges::any_of(moves(), &Move::is_program);
  status.has_failed_proxies = had_programs && !node_.services.program_listings().failed_proxies().empty();
  return status;
}

std::optional<std::string> Drainer::data_warning(const Move& move) const {
  const Deployment* const deployment = table_.snapshot().find(move.service);
  if (deployment == nullptr || !deployment->has_number() || deployment->is_stateful() ||
      !move.obstacle.empty())
    return std::nullopt;
  const std::string& self = node_.facts.node_id;
  const bool has_data = data_.sight(move.service).has_files.value_or(deployment->had_data_on(self));
  return left_data_warning({.service = move.service, .copies = {{.node = self, .has_data = has_data}}});
}

DrainStage Drainer::stage() const {
  return drain_ ? drain_->stage(node_.view.running_calls() > 0, node_.clock.now()) : DrainStage::none;
}

std::vector<NodeDrain::Move> Drainer::moves() const {
  return drain_ ? drain_->moves(table_.snapshot(), node_.clock.now()) : std::vector<Move>();
}

}  // namespace p2p
