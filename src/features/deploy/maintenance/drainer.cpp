#include "deploy/maintenance/drainer.hpp"

#include <optional>
#include <utility>

#include "framework/service_registry.hpp"

namespace p2p {

Drainer::Drainer(DeployContext& node, const DeploymentStore& table, const ServiceKeeper& keeper,
                 DataWatch& data, Maintenance& maintenance, std::function<void(bool)> refuse_calls)
    : node_(node),
      table_(table),
      keeper_(keeper),
      data_(data),
      maintenance_(maintenance),
      refuse_calls_(std::move(refuse_calls)),
      file_(node.state, node.home),
      is_restored_(!file_.saved()) {
  // The parts of the node that refuse calls do not exist yet.
  if (!is_restored_) node.loop.post([this] { restore(); });
}

void Drainer::restore() {
  constexpr std::chrono::seconds time_for_copies{15};
  is_restored_ = true;
  const std::optional<DrainFile::Record> saved = file_.saved();
  if (!saved || node_.is_stopping) return;
  Drain& drain = begin_drain({.accept = saved->accept, .is_lasting = true});
  if (saved->is_complete || drain.phase() == Drain::Phase::drained) return set_drained(true);
  drain.pause_until(node_.clock.now() + time_for_copies);
}

bool Drainer::is_lasting() const {
  return drain_ && drain_->options().is_lasting && drain_->phase() != Drain::Phase::refused;
}

/// A machine with a full disk can be drained too, so a failure is reported, and the next tick tries again.
void Drainer::save() {
  if (!is_restored_) return;
  std::optional<DrainFile::Record> record;
  if (is_lasting()) record = {drain_->phase() == Drain::Phase::drained, drain_->options().accept};
  const Result<void> saved = file_.save(record);
  unsaved_ = saved ? "" : saved.error().message();
}

Drain& Drainer::begin_drain(const DrainOptions& options) {
  if (!drain_ || drain_->phase() == Drain::Phase::refused)
    drain_ = std::make_shared<Drain>(
        Drain::Node{node_.facts.node_id, std::bind_front(&ServiceKeeper::report, &keeper_),
                    std::bind_front(&ServiceKeeper::is_removing, &keeper_)},
        options);
  drain_->join(options);
  return *drain_;
}

void Drainer::set_drained(bool is_drained) {
  if (is_drained) {
    begin_drain({}).finish(node_.clock.now());
    save();
    refuse_calls_(true);
  } else if (is_lasting()) {
    drain_->end_passing_request();
  } else {
    end_drain();
  }
}

Result<void> Drainer::resume() {
  if (auto deleted = file_.save(std::nullopt); !deleted) return deleted;
  end_drain();
  return {};
}

void Drainer::end_drain() {
  if (std::exchange(drain_, nullptr) && maintenance_.has_services())
    maintenance_.reserve({}, [](const Clearances&) {});  // its claim would also lapse by itself
  refuse_calls_(false);
}

void Drainer::drain_after_moves(const DrainOptions& options) {
  begin_drain(options);
  continue_drain();
}

/// A copy that has just written its first file must not move. So a drain begins only after a look at the data folders, and
/// repeats that while copies are moving.
bool Drainer::has_looked_for_data() {
  if (looked_drain_.lock() == drain_) {
    for (const Move& move : moves())
      if (move.is_needed) data_.refresh(move.service, [] {});
    return true;
  }
  if (std::exchange(looking_drain_, drain_).lock() == drain_) return false;
  data_.refresh(DataWatch::all_services, [this, drain = looking_drain_] {
    if (drain.expired()) return;
    looked_drain_ = drain;
    continue_drain();
  });
  return false;
}

void Drainer::continue_drain() {
  if (!drain_ || node_.is_stopping) return;
  if (drain_->phase() != Drain::Phase::drained && !has_looked_for_data()) return save();
  const std::optional<ReservationRequest> request = drain_->advance(table_.snapshot(), node_.clock.now());
  save();
  if (drain_->phase() == Drain::Phase::drained) return refuse_calls_after_drain();
  if (!request || asking_drain_.lock() == drain_) return;
  asking_drain_ = drain_;
  maintenance_.reserve(*request, [this, asked = asking_drain_](const Clearances& clearances) {
    if (asked.expired() || node_.is_stopping) return;
    asking_drain_.reset();
    drain_->take(clearances.at(node_.facts.node_id), node_.clock.now());
    save();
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
  if (drain_->phase() == Drain::Phase::beginning && looked_drain_.lock() != drain_) status.is_asking = true;
  if (const std::string name = drain_->lingering_program(table_.snapshot(), node_.clock.now());
      !name.empty()) {
    status.is_lingering = true;
    status.waits_for = name + " may still be finishing requests";
  }
  if (is_lasting()) status.unsaved = unsaved_;
  if (std::string stale = node_.services.program_listings().stale_proxies_text(); !stale.empty())
    status.warnings.push_back(std::move(stale));
  const bool had_programs =
      !node_.services.program_listings().all().empty() || std::ranges::any_of(moves(), &Move::is_program);
  status.has_failed_proxies = had_programs && !node_.services.program_listings().failed_proxies().empty();
  return status;
}

DrainStage Drainer::stage() const {
  return drain_ ? drain_->stage(node_.view.running_calls() > 0, node_.clock.now()) : DrainStage::none;
}

std::vector<NodeDrain::Move> Drainer::moves() const {
  return drain_ ? drain_->moves(table_.snapshot(), node_.clock.now()) : std::vector<Move>();
}

}  // namespace p2p
