// SerfCore: Serf's layer on top of SwimCore (docs/protocol/gossip.md, section 10): distinguishes members that
// left from those that failed, and handles tags, user events and the queries of Serf agents. It is used like
// SwimCore: pass in what has arrived and the current time, then execute what take_actions() returns after
// each call.
//
// A member with a valid key may still send false data. Lamport times are accepted within bounds
// (LamportClock), everything stored is limited (SerfConfig), and responses are sent only to addresses of
// members. A claim that a living member has left is not accepted but passed on to that member, so that it can
// object.
//
// Lifetime: `keys` outlives it.
// Threads:  none; call it from the driver's.
// Does not: send queries, resolve name conflicts (the driver does, by the tag `inst`), or evaluate tag
//           filters.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "gossip/event_window.hpp"
#include "gossip/lamport_clock.hpp"
#include "gossip/query_window.hpp"
#include "gossip/recent_intents.hpp"
#include "gossip/swim_core.hpp"
#include "gossip/tags.hpp"

namespace p2p::gossip {

/// What a node knows about another one. A copy that stays valid.
struct Member {
  NodeInfoPtr info;                   ///< name, address, versions; never null
  std::shared_ptr<const Tags> tags;   ///< empty when the meta has no valid tags; null only with WithTags::no
  NodeState state = NodeState::dead;  ///< SWIM's state: whether it responds
  /// Serf's status, which also knows intents to leave; never `none`.
  MemberStatus status = MemberStatus::none;
  std::uint32_t incarnation = 0;
  TimePoint changed = 0;  ///< when `state` changed
};

enum class WithTags { no, yes };

/// Lets other members change the cluster's keys by queries (`serf keys`).
class KeyringControl {
 public:
  KeyringControl() = default;
  KeyringControl(const KeyringControl&) = delete;
  KeyringControl& operator=(const KeyringControl&) = delete;
  virtual ~KeyringControl() = default;

  [[nodiscard]] virtual Result<void> install(std::string_view key) = 0;
  [[nodiscard]] virtual Result<void> use(std::string_view key) = 0;
  [[nodiscard]] virtual Result<void> remove(std::string_view key) = 0;
  /// The raw keys, the primary first. Valid until the next change.
  [[nodiscard]] virtual std::vector<std::string_view> keys() const = 0;
};

class SerfCore final : private SwimDelegate {
 public:
  /// As for SwimCore; `me->meta` holds the initial tags (encode_tags). Without `keys`, queries about keys are
  /// refused.
  SerfCore(SerfConfig config, NodeInfoPtr me, std::uint64_t seed, TimePoint now,
           KeyringControl* keys = nullptr);

  void on_packet(TimePoint now, const Endpoint& from, std::span<const Message> parts);
  void on_stream(TimePoint now, StreamId id, const Message& message);
  void on_stream_failed(TimePoint now, StreamId id, Errc why);
  void on_timer(TimePoint now);
  [[nodiscard]] TimePoint next_deadline() const noexcept;
  [[nodiscard]] std::vector<Action> take_actions();

  /// Ends with a JoinResult.
  void join(TimePoint now, const Endpoint& seed);
  /// Announces the intent, then leaves like SwimCore; ends with LeaveDone after at most 11 s.
  void leave(TimePoint now);
  /// Probes a node soon, since a connection to it broke.
  void probe_soon(TimePoint now, const std::string& node) { swim_.probe_soon(now, node); }
  /// Makes all nodes forget a dead member. node_not_found; conflict when it is alive.
  [[nodiscard]] Result<void> forget(TimePoint now, const std::string& node);

  /// too_large above 512 bytes; nothing is changed then.
  [[nodiscard]] Result<void> set_tags(TimePoint now, const Tags& tags);
  /// Others reach this node at another address from now on.
  void set_address(TimePoint now, const Endpoint& at);
  /// Sends an event to all nodes, including this one. Each receives it once or not at all, so use it for
  /// hints only. Two equal events with the same Lamport time count as one. too_large above 512 bytes of name
  /// and payload, invalid_params without a name, draining while leaving.
  [[nodiscard]] Result<LamportTime> user_event(TimePoint now, std::string name, Bytes payload, bool coalesce);

  // The known members. Not const: tags are decoded on first use and cached.
  [[nodiscard]] std::vector<Member> members(TimePoint now, WithTags with_tags = WithTags::yes);
  [[nodiscard]] std::optional<Member> member(TimePoint now, std::string_view name);
  [[nodiscard]] const NodeInfoPtr& me() const noexcept { return swim_.me(); }

  /// The layer below, for reading its state; use this class for everything else.
  [[nodiscard]] SwimCore& swim() noexcept { return swim_; }
  [[nodiscard]] LamportTime intent_time() const noexcept { return intent_clock_.time(); }
  [[nodiscard]] LamportTime event_time() const noexcept { return event_clock_.time(); }
  [[nodiscard]] LamportTime query_time() const noexcept { return query_clock_.time(); }

 private:
  enum class Source : std::uint8_t { gossip, state };  // events received with a push/pull are not forwarded

  // SwimDelegate
  void on_user(TimePoint now, const Bytes& body) override;
  Bytes local_state(bool join) override;
  void merge_remote_state(TimePoint now, const Bytes& state, bool join) override;
  MemberEventKind on_member_change(TimePoint now, MemberEventKind kind, Record& record) override;
  void on_join_result(TimePoint now, const JoinResult& result) override;

  void finish_call(TimePoint now);
  BroadcastQueue::Ticket broadcast(TimePoint now, BroadcastPriority priority, const SerfMessage& message);
  void notify(MemberEventKind kind, const Record& record);

  // Intents: serf_core_intents.cpp
  void on_leave_intent(TimePoint now, const LeaveIntent& intent);
  void on_join_intent(TimePoint now, const JoinIntent& intent);
  [[nodiscard]] bool apply_leave_intent(TimePoint now, const LeaveIntent& intent);
  [[nodiscard]] bool apply_join_intent(TimePoint now, const JoinIntent& intent);
  void apply_left_claim(TimePoint now, const LeaveIntent& claim);
  void mark_leaving(Record& record, LamportTime ltime);
  void prune(const Record& record);
  void announce_join(TimePoint now);
  void on_member_joined(TimePoint now, Record& record);
  void continue_leaving(TimePoint now);
  void forget_pruned(TimePoint now);

  // Events
  void on_user_event(TimePoint now, const UserEvent& event, LamportTime horizon, Source source);
  void replay(TimePoint now, std::vector<PastEvents> past, LamportTime horizon);

  // Queries: serf_core_queries.cpp
  void on_query(TimePoint now, const Query& query);
  void on_relay(const Relay& relay);
  [[nodiscard]] bool is_addressed_to_me(const Query& query) const;
  [[nodiscard]] std::optional<Bytes> response_to(const Query& query);
  [[nodiscard]] std::optional<Bytes> conflict_response(std::string_view name);
  [[nodiscard]] Bytes key_response(const Query& query);
  void respond(const Query& query, std::uint32_t flags, Bytes payload);
  [[nodiscard]] bool is_member_at(std::string_view name, const Endpoint& at);
  void send(const Endpoint& to, Bytes serf_message);

  void reconnect(TimePoint now);
  [[nodiscard]] Member view(TimePoint now, const Record& record, WithTags with_tags = WithTags::yes);
  [[nodiscard]] std::shared_ptr<const Tags> tags_of(const NodeInfoPtr& info);

  struct DecodedTags {
    NodeInfoPtr info;
    std::shared_ptr<const Tags> tags;
  };

  const SerfConfig config_;
  const TimePoint started_at_;
  KeyringControl* keys_;
  LamportClock intent_clock_ = intent_clock();
  LamportClock event_clock_ = event_clock();
  LamportClock query_clock_ = event_clock();
  RecentIntents recent_intents_;
  EventWindow events_;
  QueryWindow queries_;
  SwimCore swim_;
  std::vector<Action> actions_;
  boost::unordered_flat_map<std::string, DecodedTags> tags_;  // decoded on first use

  std::vector<std::string> prune_when_gone_;  // leaving members, to be forgotten once they are gone
  std::vector<std::string> prune_now_;        // gone members, to be forgotten after this call

  // Whether the current stream message responds to this node.
  bool is_response_to_us_ = false;
  bool has_joined_ = false;  // at least once
  // Joins not requested by the driver: running, and finished.
  std::vector<Endpoint> pending_reconnects_, finished_reconnects_;
  TimePoint next_reconnect_;

  bool leaving_ = false;
  BroadcastQueue::Ticket leave_ticket_ = 0;
  TimePoint leave_intent_until_ = never;
};

/// Serf's status of a record, derived from SWIM's state if it has none.
[[nodiscard]] MemberStatus status_of(const Record& record) noexcept;

}  // namespace p2p::gossip
