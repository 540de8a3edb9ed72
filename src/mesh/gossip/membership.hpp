// Membership: the state of each member, including this node, and how messages change it
// (docs/protocol/gossip.md, section 6). The message with the higher incarnation wins; only the node itself
// raises its own. A member that is reported as unreachable is first suspected, and has time to refute that
// (Suspicion).
//
// It sends nothing itself: updates for others go to the Dissemination, changes for this node to the
// MembershipListener.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "gossip/awareness.hpp"
#include "gossip/dissemination.hpp"
#include "gossip/node_table.hpp"
#include "gossip/suspicion.hpp"

namespace p2p::gossip {

class MembershipListener {
 public:
  /// `record` has its new values. It may be changed, except name and state; do not add members during the
  /// call.
  virtual void on_change(TimePoint now, MemberEventKind kind, Record& record) = 0;
  /// `info` claims the name of `record` for another address.
  virtual void on_conflict(TimePoint now, const Record& record, const NodeInfo& info) = 0;
  /// `accused` is about to be declared dead: ping it once more, so that it can refute the suspicion.
  virtual void on_suspicion_ending(const Record& accused) = 0;

 protected:
  ~MembershipListener() = default;
};

inline constexpr TimePoint never = INT64_MAX;

/// A node raises its incarnation when it refutes a suspicion and when its tags change, so it never reaches a
/// billion by itself. Higher values are forged, to leave no room for a refutation. Values up to here are
/// accepted unchanged; above, each message can raise the known one by at most `max_incarnation_step`, so that
/// refuting remains possible.
inline constexpr std::uint32_t max_unchecked_incarnation = 1U << 30, max_incarnation_step = 1U << 12;

class Membership {
 public:
  /// The references must outlive it. Starts with `me` as the only member, alive with incarnation 1.
  Membership(const SwimConfig& config, NodeInfoPtr me, Prng& random, Awareness& awareness,
             Dissemination& dissemination, MembershipListener& listener, TimePoint now);
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  void alive(TimePoint now, const Alive& message);
  void suspect(TimePoint now, const Suspect& message);
  void dead(TimePoint now, const Dead& message);
  /// Merges another node's state. Members it considers dead are only suspected, so that they can refute it.
  void merge(TimePoint now, std::span<const PushNode> remote_nodes);
  /// Whether their living members and ours support common protocol versions.
  [[nodiscard]] bool is_compatible(std::span<const PushNode> remote_nodes) const;
  [[nodiscard]] std::vector<PushNode> push_nodes() const;

  void set_meta(TimePoint now, Bytes meta);
  /// Announces that this node is reached at another address from now on.
  void set_address(TimePoint now, const Endpoint& at);
  void leave(TimePoint now);

  /// Removes members that have been dead or gone long enough.
  void reap(TimePoint now);
  void forget(TimePoint now, std::string_view name);
  /// For simulations: adds living members without any message.
  void add_alive_members(TimePoint now, std::span<const NodeInfoPtr> members);

  void on_timer(TimePoint now);
  [[nodiscard]] TimePoint next_deadline() const noexcept {
    return suspicion_deadlines_.empty() ? never : suspicion_deadlines_.begin()->first;
  }

  [[nodiscard]] const NodeInfoPtr& me() const noexcept { return me_; }  ///< the very one in the table
  [[nodiscard]] std::uint32_t incarnation() const noexcept { return incarnation_; }
  /// Messages with an impossibly high incarnation, and the member that the last one was about.
  struct ForgedIncarnations {
    std::uint64_t count = 0;
    std::string last;
  };
  [[nodiscard]] const ForgedIncarnations& forged_incarnations() const noexcept {
    return forged_incarnations_;
  }
  /// How often a member was reported at an address that is not accepted.
  [[nodiscard]] std::uint64_t rejected_addresses() const noexcept { return rejected_addresses_; }
  [[nodiscard]] NodeTable& table() noexcept { return table_; }
  [[nodiscard]] const NodeTable& table() const noexcept { return table_; }
  [[nodiscard]] bool is_me(const Record& record) const noexcept { return record.info == me_; }
  /// Milliseconds since the state of a member changed.
  [[nodiscard]] std::int64_t ms_since(TimePoint now, std::uint32_t changed_ms) const noexcept {
    return static_cast<std::uint32_t>(stamp(now) - changed_ms);
  }

 private:
  using Position = NodeTable::Position;

  [[nodiscard]] std::uint32_t stamp(TimePoint now) const noexcept {
    return static_cast<std::uint32_t>((now - started_at_) / milliseconds_us);
  }
  /// How long members that have left are kept: shorter when there are too many.
  [[nodiscard]] std::int64_t keep_left_ms(TimePoint now) const;
  [[nodiscard]] std::uint32_t limited_incarnation(const std::string& node, std::uint32_t incarnation);
  [[nodiscard]] NodeInfoPtr validated(const NodeInfoPtr& info);
  [[nodiscard]] bool may_change_address(TimePoint now, const Record& record) const noexcept;
  [[nodiscard]] bool is_same_process(const Record& record, const NodeInfo& info) const;
  void announce(TimePoint now, NodeInfoPtr me);
  void apply_alive(TimePoint now, Position at, const Alive& message);
  void refute(std::uint32_t accused_incarnation);
  void repeat_own_refutation(const Record& accused);
  void broadcast_self();
  void start_suspicion(TimePoint now, const std::string& node, std::string accuser);
  void end_suspicion(std::string_view node);

  const SwimConfig& config_;
  NodeInfoPtr me_;
  Prng& random_;
  Awareness& awareness_;
  Dissemination& dissemination_;
  MembershipListener& listener_;
  const TimePoint started_at_;
  std::uint32_t incarnation_ = 1;
  bool leaving_ = false;
  ForgedIncarnations forged_incarnations_;
  std::uint64_t rejected_addresses_ = 0;

  NodeTable table_;
  boost::unordered_flat_map<std::string, Suspicion> suspicions_;
  std::set<std::pair<TimePoint, std::string>>
      suspicion_deadlines_;  // times at which suspicions_ need attention
};

}  // namespace p2p::gossip
