// SwimCore: cluster membership by SWIM, as in memberlist, with Lifeguard (docs/protocol/gossip.md, sections 5
// to 9). It has no sockets and no clock: pass in what has arrived and the current time, then execute what
// take_actions() returns after each call. It combines Membership (who is a member), Prober (failure
// detection) and Dissemination (broadcasts), and exchanges complete states with other nodes (push/pull).
//
// Lifetime: the delegate outlives it.
// Threads:  none; call it from the driver's.
// Limits:   records, queues, relays and hints: SwimConfig. The driver limits the streams served at once.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "gossip/membership.hpp"
#include "gossip/prober.hpp"

namespace p2p::gossip {

/// The layer above SwimCore (SerfCore), which handles the contents of its messages. All functions have
/// defaults.
///
/// They are called within a SwimCore call: they may change the given record (except name and state) and call
/// broadcast() and notify() of the core, nothing else.
class SwimDelegate {
 public:
  SwimDelegate() = default;
  SwimDelegate(const SwimDelegate&) = delete;
  SwimDelegate& operator=(const SwimDelegate&) = delete;
  virtual ~SwimDelegate() = default;

  /// Receives the body of a User message, from a packet or a stream.
  virtual void on_user(TimePoint now, const Bytes& body) { (void)now, (void)body; }
  /// The user state to send with a push/pull, and one that was received.
  virtual Bytes local_state(bool join) { return (void)join, Bytes(); }
  virtual void merge_remote_state(TimePoint now, const Bytes& state, bool join) {
    (void)now, (void)state, (void)join;
  }
  /// Returns the kind to report in the MemberEvent: usually `kind`; `left` instead of `failed` for a member
  /// that intended to leave. Not called for this node itself at the start.
  virtual MemberEventKind on_member_change(TimePoint now, MemberEventKind kind, Record& record) {
    return (void)now, (void)record, kind;
  }
  virtual void on_join_result(TimePoint now, const JoinResult& result) { (void)now, (void)result; }
};

enum class LeavePhase : std::uint8_t { none, broadcasting, lingering, done };

class SwimCore final : private MembershipListener, private ProbeListener {
 public:
  /// `me->endpoint`: where others reach this node. Each node needs a different `seed` for its random numbers.
  SwimCore(SwimConfig config, NodeInfoPtr me, std::uint64_t seed, TimePoint now,
           SwimDelegate* delegate = nullptr);

  void on_packet(TimePoint now, const Endpoint& from, std::span<const Message> parts);
  /// The response to an OpenStream, or the first message of an incoming stream.
  void on_stream(TimePoint now, StreamId id, const Message& message);
  void on_stream_failed(TimePoint now, StreamId id, Errc why);
  void on_timer(TimePoint now);
  /// When to call on_timer; check it after each call. `never` after LeaveDone.
  [[nodiscard]] TimePoint next_deadline() const noexcept;

  /// Ends with a JoinResult.
  void join(TimePoint now, const Endpoint& seed);
  /// At most 512 bytes; the caller has to check that.
  void set_meta(TimePoint now, Bytes meta);
  void set_address(TimePoint now, const Endpoint& at);
  /// Probes a node soon, since a connection to it broke.
  void probe_soon(TimePoint now, const std::string& node);
  /// Multiplies the intervals and timeouts that begin from now on, for a machine that is short of CPU time. 1: normal.
  void set_slowdown(TimePoint now, std::int64_t factor);
  /// Ends with LeaveDone.
  void leave(TimePoint now);
  /// Removes a record at once.
  void forget(TimePoint now, std::string_view node);

  /// For the layer above, also within the delegate: sends a message to all nodes; is_queued() tells whether
  /// it is still being sent.
  BroadcastQueue::Ticket broadcast(TimePoint now, BroadcastPriority priority, Bytes serf_message);
  [[nodiscard]] bool is_queued(BroadcastPriority priority, BroadcastQueue::Ticket ticket) const noexcept {
    return dissemination_.is_queued(priority, ticket);
  }
  void notify(MemberEvent event) { actions_.emplace_back(Notify{std::move(event)}); }

  [[nodiscard]] std::vector<Action> take_actions() { return std::exchange(actions_, {}); }

  [[nodiscard]] const NodeTable& members() const noexcept { return membership_.table(); }
  /// For changing Serf's fields in a record; null when there is none. Valid until the next call.
  [[nodiscard]] Record* record(std::string_view name) noexcept;
  [[nodiscard]] const NodeInfoPtr& me() const noexcept { return membership_.me(); }
  [[nodiscard]] std::uint32_t incarnation() const noexcept { return membership_.incarnation(); }
  [[nodiscard]] const Membership::ForgedIncarnations& forged_incarnations() const noexcept {
    return membership_.forged_incarnations();
  }
  [[nodiscard]] std::uint64_t rejected_addresses() const noexcept { return membership_.rejected_addresses(); }
  [[nodiscard]] std::uint32_t health_score() const noexcept { return awareness_.score(); }
  /// The number of members about which this node still has an update to spread.
  [[nodiscard]] std::size_t queued_updates() const noexcept { return dissemination_.queued_updates(); }
  [[nodiscard]] LeavePhase leave_phase() const noexcept { return leave_phase_; }
  [[nodiscard]] Prng& random() noexcept { return random_; }
  /// Six or more: this node is probably cut off from the others.
  [[nodiscard]] std::uint32_t probes_failed_of_last_ten() const noexcept {
    return prober_.failed_of_last_ten();
  }
  [[nodiscard]] const ProbeResult& last_probe_result() const noexcept { return prober_.last_result(); }

  /// For simulations: adds living members without any message.
  void add_alive_members(TimePoint now, std::span<const NodeInfoPtr> members);

 private:
  struct OpenedStream {
    std::uint32_t ping = 0;  ///< sequence number of a ping; 0: a push/pull
    bool join = false;
    Endpoint to;
  };

  void on_change(TimePoint now, MemberEventKind kind, Record& record) override;
  void on_conflict(TimePoint now, const Record& record, const NodeInfo& info) override;
  void on_suspicion_ending(const Record& accused) override { prober_.ping_suspect(accused); }
  void send(const Endpoint& to, std::vector<Message> parts) override;
  void ping_over_tcp(const Endpoint& to, Ping ping, TimePoint deadline) override;
  void on_probe_failed(TimePoint now, const std::string& node, std::uint32_t incarnation) override;
  void on_round_end(TimePoint now) override { membership_.reap(now); }

  void apply_update(TimePoint now, const Message& part);
  void handle_probe_message(TimePoint now, const Endpoint& from, const Message& part);
  void finish_call(TimePoint now);

  void schedule_gossip(TimePoint now) noexcept;
  void gossip(TimePoint now);
  [[nodiscard]] bool is_gossip_target(TimePoint now, const Record& record) const noexcept;

  // push/pull: swim_core_streams.cpp
  void on_response(TimePoint now, const OpenedStream& opened, const Message& response);
  void on_request(TimePoint now, StreamId id, const Message& request);
  void start_push_pull(TimePoint now, const Endpoint& to, bool join);
  [[nodiscard]] Message state(bool join);
  [[nodiscard]] bool merge(TimePoint now, const PushPull& remote_state);
  void finish_join(TimePoint now, const OpenedStream& opened, std::optional<Errc> error, std::string why);
  [[nodiscard]] bool has_living_member_at(const Endpoint& at) const;
  void push_pull_after_join(TimePoint now);
  void push_pull_with_random(TimePoint now);
  void schedule_push_pull(TimePoint now, double share);
  void push_pull_when_due(TimePoint now);
  void continue_leaving(TimePoint now);

  const SwimConfig normal_config_;
  SwimConfig config_;  // with the slowdown
  SwimDelegate no_delegate_;
  SwimDelegate& delegate_;
  Prng random_;
  Awareness awareness_;
  Dissemination dissemination_;
  Membership membership_;
  Prober prober_;
  std::vector<Action> actions_;

  const TimePoint gossip_phase_;
  TimePoint next_gossip_ = never;   // `never` while there is nothing to send
  bool no_gossip_targets_ = false;  // until a member changes

  TimePoint next_push_pull_ = never;
  std::array<TimePoint, 2> extra_push_pulls_{never, never};
  Endpoint last_seed_;  // of the last successful join
  StreamId last_stream_ = 0;
  boost::unordered_flat_map<StreamId, OpenedStream> opened_streams_;

  LeavePhase leave_phase_ = LeavePhase::none;
  TimePoint leave_until_ = never;  // end of the phase
  TimePoint next_conflict_ = 0;    // earlier conflicts are not reported
};

}  // namespace p2p::gossip
