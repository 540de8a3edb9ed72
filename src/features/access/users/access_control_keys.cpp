// AccessControl: removed nodes and new keys. A key is replaced in several versions of the access table, one at a time; what
// a crash interrupts is finished after the next start (`resume`).
#include <algorithm>
#include <utility>

#include "access/table/change_outcome.hpp"
#include "access/users/access_control.hpp"
#include "auth/key_ring.hpp"
#include "state/cluster_keys.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// Releases without an inventory did not count machines that had been off for long. These are named apart, so that an
/// upgrade alone does not turn a scheduled rotation into a partial failure.
AccessChange rotation_result(const char* key, Confirmations confirmations, const ClusterView& machines) {
  std::vector<std::string> unseen;
  for (const ClusterMember& machine : machines.members()) {
    if (!machine.is_missing() || machine.tag("inst") != Machine::unknown_instance) continue;
    std::erase(confirmations.unreachable, machine.id);
    unseen.push_back(machine.id);
  }
  return {.key = key, .confirmations = std::move(confirmations), .off_since_upgrade = std::move(unseen)};
}

}  // namespace

/// All nodes first learn the new key, then use it, then drop the old one. Who is out of reach meanwhile gets it from the
/// coordinator when it returns.
struct AccessControl::GossipKeyChange {
  std::vector<std::vector<std::string>> steps;  // the keys after each step
  AccessStore::Edit first;
  Confirmed done;
  std::set<std::string> unreachable;

  static void next(AccessControl& owner, const std::shared_ptr<GossipKeyChange>& state, std::size_t step,
                   Confirmations last) {
    for (const std::string& node : last.unreachable)  // a slow node may catch up in a later step
      if (step == state->steps.size() || !last.slow.contains(node)) state->unreachable.insert(node);
    if (step == state->steps.size()) {
      last.confirmed -= std::min(last.confirmed, state->unreachable.size() - last.unreachable.size());
      last.unreachable.assign(state->unreachable.begin(), state->unreachable.end());
      return end(owner, state, std::move(last));
    }
    owner.change(
        [state, step](AccessTable& table) -> Result<void> {
          if (step == 0)
            if (auto edited = state->first(table); !edited) return edited;
          table.gossip_keys = state->steps[step];
          return {};
        },
        [&owner, state, step](Result<Confirmations> confirmations) {
          if (!confirmations && step > 0)
            confirmations = fail(partly_done(confirmations.error(),
                                             "the key rotation has begun, but the old gossip key is still "
                                             "accepted; repeat the command to finish the rotation"));
          if (!confirmations) return end(owner, state, std::move(confirmations));
          next(owner, state, step + 1, *std::move(confirmations));
        });
  }
  static void end(AccessControl& owner, const std::shared_ptr<GossipKeyChange>& state,
                  Result<Confirmations> result) {
    state->done(std::move(result));
    owner.gossip_key_changes_.pop_front();
    if (!owner.gossip_key_changes_.empty()) begin(owner, owner.gossip_key_changes_.front());
  }
  static void begin(AccessControl& owner, const std::shared_ptr<GossipKeyChange>& state) {
    const std::string old = owner.parts_.table.snapshot()->gossip_keys.front(),
                      fresh(random_key(owner.parts_.random).reveal());
    state->steps = {{old, fresh}, {fresh, old}, {fresh}};
    next(owner, state, 0, {});
  }
};

void AccessControl::rotate_gossip_key(AccessStore::Edit first, Confirmed done, const Preview& preview) {
  if (preview) {
    const auto all_steps = [&](AccessTable& table) {
      table.gossip_keys = {std::string(random_key(parts_.random).reveal())};
      return first(table);
    };
    return change(all_steps, std::move(done), preview);
  }
  auto state = std::make_shared<GossipKeyChange>();
  state->first = std::move(first);
  state->done = std::move(done);
  gossip_key_changes_.push_back(state);
  if (gossip_key_changes_.size() == 1) GossipKeyChange::begin(*this, state);
}

void AccessControl::remove_node(const std::string& node_id, Done done, const Preview& preview) {
  if (preview) return end_node(node_id, true, std::move(done), preview);
  end_node(node_id, true, [this, node_id, done = std::move(done)](Result<AccessChange> revoked) mutable {
    if (!revoked) return done(std::move(revoked));
    if (auto dropped = parts_.drop_machine(node_id); !dropped)
      return done(
          fail(partly_done(dropped.error(), "the certificate of " + node_id +
                                                " is revoked, but it is still listed; repeat the command")));
    done(std::move(revoked));
  });
}

bool AccessControl::knows_node(const std::string& node_id) const {
  return parts_.has_machine(node_id) || parts_.peers.machines()->find(node_id) != nullptr ||
         table()->is_coordinator(node_id) || table()->find_removed_node(node_id) != nullptr;
}

void AccessControl::end_node(const std::string& node_id, bool is_forgotten, Done done,
                             const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  if (node_id == parts_.self.node_id)
    return done(
        parts_.leadership.store().is_shared()
            ? fail(
                  Errc::conflict,
                  node_id + " is the writer of the coordinators, and must hand over before it can be removed",
                  Value{{"hint", "p2p_admin coordinators rm " + node_id}})
            : fail(Errc::conflict, node_id + " is the coordinator, which cannot be removed"));
  if (!is_node_id(node_id))
    return done(
        fail(Errc::node_not_found, "no node " + node_id.substr(0, 64), Value{{"hint", "p2p_admin nodes"}}));
  end_certificate(node_id, is_forgotten, std::move(done), preview);
}

void AccessControl::preview_own_removal(Done done, const Preview& preview) {
  if (!parts_.leadership.store().is_shared())
    return remove_node(parts_.self.node_id, std::move(done), preview);
  end_certificate(parts_.self.node_id, true, std::move(done), preview);
}

void AccessControl::end_certificate(const std::string& node_id, bool is_forgotten, Done done,
                                    const Preview& preview) {
  // With the last three coordinators, the check begins to move jobs and stores out of etcd.
  const bool skips_check = preview && table()->coordinators().size() == AccessTable::Roster::min_for_etcd;
  if (auto possible = skips_check ? Result<void>() : parts_.check_removal(node_id); !possible)
    return done(fail(std::move(possible.error())));
  if (!preview) removed_nodes_.insert(node_id);
  rotate_gossip_key(
      [this, node_id, is_forgotten, now = parts_.clock.wall(),
       has_waited = !preview && !gossip_key_changes_.empty()](AccessTable& table) {
        // The check pauses the stores of services only for a moment.
        if (auto still = has_waited ? parts_.check_removal(node_id) : Result<void>(); !still) return still;
        // Only in `preview_own_removal`. The roster never drops its first member.
        if (node_id == parts_.self.node_id && table.coordinators().front().node_id == node_id)
          if (auto handed = table.make_writer(table.coordinators().back().node_id); !handed) return handed;
        if (table.uses_etcd() && table.is_coordinator(node_id)) retire_signing_key(table, now);
        Result<void> removed = table.remove_node(node_id, now);
        if (removed) table.removed_nodes.back().is_forgotten = is_forgotten;
        return removed;
      },
      [this, node_id, preview, done = std::move(done)](Result<Confirmations> confirmations) mutable {
        if (!confirmations) {
          if (!preview) removed_nodes_.erase(node_id);
          return done(fail(confirmations.error()));
        }
        if (preview) return done(AccessChange{.node_id = node_id});
        replace_retired_signing_key();
        std::erase(confirmations->unreachable, node_id);
        confirmations->unsaved.erase(node_id);
        cluster_changed(parts_.peers.members());
        done(AccessChange{.node_id = node_id, .is_removed = true, .confirmations = *confirmations});
      },
      preview);
}

void AccessControl::cluster_changed(const ClusterViewPtr& view) {
  for (auto at = removed_nodes_.begin(); at != removed_nodes_.end();) {
    const ClusterMember* const member = view->find(*at);
    const bool is_gone = member == nullptr || !member->is_living();
    if (is_gone && member != nullptr) parts_.peers.forget(*at);
    at = is_gone ? removed_nodes_.erase(at) : std::next(at);
  }
}

void AccessControl::forget_removed(const ClusterViewPtr& view) const {
  const AccessTablePtr table = parts_.table.snapshot();
  for (const AccessTable::RemovedNode& removed : table->removed_nodes) {
    const ClusterMember* const member = removed.is_forgotten ? view->find(removed.node_id) : nullptr;
    if (!removed.is_forgotten || (member != nullptr && member->is_living())) continue;
    if (member != nullptr) parts_.peers.forget(removed.node_id);
    if (is_writer()) (void)parts_.drop_machine(removed.node_id);  // the next call tries again
  }
}

void AccessControl::rotate_key(KeyRotationRequest::Key key, Done done, const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  if (key == KeyRotationRequest::Key::jwt) return rotate_token_key(std::move(done), preview);
  rotate_gossip_key([](AccessTable&) { return Result<void>(); },
                    [this, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
                      if (!confirmations) return done(fail(confirmations.error()));
                      done(rotation_result("gossip", *confirmations, *parts_.peers.machines()));
                    },
                    preview);
}

/// `key` signs from now on; the others are accepted until their last token has expired.
void AccessControl::make_signing_key(AccessTable& table, const std::string& key, WallTime now) {
  const auto is_it = [&key](const AccessTable::VerificationKey& one) { return one.key == key; };
  std::erase_if(table.token_keys, is_it);
  retire_signing_key(table, now);
  table.token_keys.push_back({key, {}});
}

void AccessControl::retire_signing_key(AccessTable& table, WallTime now) {
  for (AccessTable::VerificationKey& old : table.token_keys)
    if (!old.until) old.until = now + longest_token_life;
}

/// The new key is accepted everywhere before it signs.
void AccessControl::rotate_token_key(Done done, const Preview& preview) {
  const auto seed = std::make_shared<Secret>(random_key(parts_.random));
  const Result<KeyRing> ring = KeyRing::from_seed(*seed);
  if (!ring) return done(fail(ring.error()));
  ++token_key_changes_;
  change(
      [key = ring->public_key(), now = parts_.clock.wall()](AccessTable& table) -> Result<void> {
        if (table.token_keys.size() >= KeyRing::max_public_keys / 2)
          return fail(Errc::conflict,
                      "the token signing key was rotated too often: each earlier key stays valid for 25 "
                      "hours after it was replaced; try again when the oldest has expired");
        make_signing_key(table, key, now);
        return {};
      },
      [this, seed, preview, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        --token_key_changes_;
        if (!confirmations) return done(fail(confirmations.error()));
        if (preview) return done(AccessChange{.key = "jwt"});
        if (auto used = parts_.use_signing_key(std::move(*seed)); !used)
          return done(fail(
              partly_done(used.error(), "tokens are still signed with the old key; repeat the command")));
        done(rotation_result("jwt", *confirmations, *parts_.peers.machines()));
      },
      preview);
}

/// A new key and not the same one again, which may have been retired because it was stolen. Other nodes refuse the tokens
/// of a retired key anyway, so the new one signs at once. After a failure, `drop_expired` tries again.
void AccessControl::replace_retired_signing_key() {
  if (!is_writer() || token_key_changes_ > 0) return;
  const auto is_own = [own = parts_.signing_key()](const auto& key) { return key.key == own && !key.until; };
  if (std::ranges::any_of(parts_.table.snapshot()->token_keys, is_own)) return;
  Secret seed = random_key(parts_.random);
  const Result<KeyRing> ring = KeyRing::from_seed(seed);
  if (!ring || !parts_.use_signing_key(std::move(seed))) return;
  change(
      [key = ring->public_key(), now = parts_.clock.wall()](AccessTable& table) {
        if (table.token_keys.size() >= KeyRing::max_public_keys / 2)
          table.token_keys.erase(table.token_keys.begin());
        make_signing_key(table, key, now);
        return Result<void>();
      },
      [](const Result<Confirmations>&) {});
}

void AccessControl::resume() {
  if (!is_writer()) return;
  const auto ignore = [](const Result<Confirmations>&) {};
  replace_retired_signing_key();
  if (const auto unrecorded = parts_.enrolment->unrecorded_tokens(); !unrecorded.empty())
    change(
        [&unrecorded](AccessTable& next) {
          next.spent_tokens.insert(next.spent_tokens.end(), unrecorded.begin(), unrecorded.end());
          return Result<void>();
        },
        ignore);
  if (parts_.table.snapshot()->gossip_keys.size() > 1 && gossip_key_changes_.empty())
    rotate_gossip_key([](AccessTable&) { return Result<void>(); }, ignore);
}

void AccessControl::drop_expired() {
  replace_retired_signing_key();
  const WallTime now = parts_.clock.wall();
  const auto& keys = parts_.table.snapshot()->token_keys;
  const bool has_expired =
      std::ranges::any_of(keys, [now](const auto& key) { return key.until && *key.until <= now; });
  if (is_writer() && has_expired)
    parts_.table.propose_later([](AccessTable&) { return Result<void>(); },
                               [](const Result<Confirmations>&) {});
}

}  // namespace p2p
