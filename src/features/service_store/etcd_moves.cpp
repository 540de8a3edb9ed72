#include "service_store/etcd_moves.hpp"

#include "service_store/store_files.hpp"

namespace p2p {
namespace {

/// Clients repeat a removal every second.
constexpr std::chrono::seconds etcd_move_abandoned_after{3}, etcd_import_retry{1};
/// Rounds pause after a short pass, or after so many, because services may write faster than etcd takes it.
constexpr std::chrono::seconds short_import_pass{2};
constexpr int max_unpaused_import_passes = 4;

}  // namespace

EtcdMoves::EtcdMoves(Parts parts) : parts_(std::move(parts)), control_(parts_.node.leadership.store()) {
  control_.prepare_entries = std::bind_front(&EtcdMoves::enter, this);
  control_.record_owners.emplace_back([this](const std::string& removed) -> Result<void> {
    const std::string obstacle = obstacle_to_leaving(removed);
    if (obstacle.empty()) return {};
    return fail(
        Errc::conflict, "the stores of services have not moved out of etcd yet: " + obstacle,
        Value{{"reason", "jobs_moving"}, {"hint", "try again; if this persists, run: p2p_admin status"}});
  });
}

void EtcdMoves::tick() {
  const bool is_abandoned = parts_.node.clock.now() > asked_at_ + etcd_move_abandoned_after;
  if (is_abandoned || control_.is_shared() != was_shared_) pause_.reset();
  if (is_abandoned || control_.is_shared()) entering_.reset();
  if (is_abandoned) problem_.clear();
}

bool EtcdMoves::pause_rounds() {
  was_shared_ = control_.is_shared();
  if (pause_ == nullptr)
    parts_.pauses.pause("", [this](StorePauses::Pause pause) { pause_ = std::move(pause); });
  return pause_ != nullptr;
}

// ---------------------------------------------------------------- into etcd

bool EtcdMoves::enter(const std::string& group) {
  const Instant now = asked_at_ = parts_.node.clock.now();
  if (entering_ == nullptr || entering_->group != group)
    entering_ = std::make_shared<Entering>(Entering{group});
  Entering& move = *entering_;
  if (!move.remaining.empty() || now < move.retry_at) return false;
  const bool is_last = pause_ != nullptr || move.passes >= max_unpaused_import_passes ||
                       (move.passes > 0 && now < move.pass_begun_at + short_import_pass);
  if (is_last && !pause_rounds()) return false;
  for (const std::string& name : parts_.files.converted()) {
    std::shared_ptr<EtcdImport>& store = move.imports[name];
    if (store == nullptr) store = std::make_shared<EtcdImport>(EtcdKeys(control_, name), parts_.databases);
    if (!store->is_complete()) move.remaining.push_back(name);
  }
  if (move.remaining.empty()) {
    if (!pause_rounds() || !parts_.databases.is_idle()) return false;
    parts_.node.loop.post([this] { pause_.reset(); });  // after the switch
    return true;
  }
  if (++move.passes == 1) parts_.node.log.info("Store", "copying the stores of services into etcd");
  move.pass_begun_at = now;
  import_next(entering_);
  return false;
}

void EtcdMoves::import_next(const std::shared_ptr<Entering>& move) {
  if (move->remaining.empty()) return problem_.clear();
  move->imports.at(move->remaining.back())->pass([this, move](const Result<void>& passed) {
    if (move != entering_) return;
    if (passed) {
      move->remaining.pop_back();
      return import_next(move);
    }
    problem_ =
        "the store of " + move->remaining.back() + " cannot be copied into etcd: " + passed.error().message();
    move->remaining.clear();
    move->passes = 0;
    move->retry_at = parts_.node.clock.now() + etcd_import_retry;
    pause_.reset();
  });
}

// ---------------------------------------------------------------- out of etcd

/// A coordinator that is off does not hold up the removal. It copies the stores when it returns, as any standby does.
std::string EtcdMoves::obstacle_to_leaving(const std::string& removed) {
  asked_at_ = parts_.node.clock.now();
  const std::vector<std::string> names = parts_.files.converted();
  if (names.empty() && !parts_.pauses.is_in_round()) return {};
  if (!pause_rounds()) return "a write is under way";
  std::string behind;
  for (const std::string& name : names)
    if (!parts_.has_caught_up(name) || !sync(name)) behind = name;
  if (!behind.empty()) return "the writer has not saved the store of " + behind;
  for (const std::string& other : parts_.node.leadership.other_coordinators())
    if (other != removed && control_.reaches(other) && !parts_.follower_is_current(other))
      return other + " has not copied them";
  return {};
}

bool EtcdMoves::sync(const std::string& name) {
  const auto state = parts_.databases.states().find(name);
  if (state == parts_.databases.states().end() || !state->second) return true;  // etcd lacks it too
  if (synced_heads_[name] == state->second->head) return true;
  parts_.databases.run(
      name, [](StoreDatabase& database) { return database.sync(); },
      [this, name, head = state->second->head](const Result<void>& synced) {
        if (synced)
          synced_heads_[name] = head;
        else
          problem_ = synced.error().message();
      });
  return false;
}

}  // namespace p2p
