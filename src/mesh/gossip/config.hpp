// SwimConfig and SerfConfig: all settings of gossip, with the effect of changing them. The defaults are those
// of memberlist for a LAN and of Serf, except where noted. All nodes of a cluster should have the same.
#pragma once

#include <cstddef>
#include <cstdint>

#include "gossip/action.hpp"

namespace p2p::gossip {

struct SwimConfig {
  /// Whether a member may have this address; null: any. Members at other addresses are ignored.
  bool (*accepts_address)(const Endpoint&) = nullptr;
  /// Not in memberlist: whether a known member and one that announces its name at another address are the same
  /// process, by their metas. Then it has moved, else their names are in conflict. Null: always in conflict.
  bool (*is_same_process)(const Bytes& known, const Bytes& announced) = nullptr;

  // Failure detection (docs/protocol/gossip.md, section 7)
  /// Half: failures are detected twice as fast, at twice the idle cost.
  std::int64_t probe_interval_ms = 1'000;
  std::int64_t probe_timeout_ms = 500;  ///< below the slowest round trip: unnecessary indirect pings
  std::uint32_t indirect_checks = 3;    ///< more: broken paths are bypassed more reliably, one packet each
  bool tcp_ping = true;                 ///< false: members look dead in a network that drops only UDP
  std::uint32_t max_health_score = 7;   ///< an unhealthy node probes up to max_health_score + 1 times slower
  std::size_t max_relays = 256;         ///< indirect pings served at once; further ones are ignored
  std::uint32_t max_hints_per_second = 10;  ///< calls of probe_soon; further ones are ignored

  // How long a suspected member has to refute (section 7)
  /// Lower: a stalled node is declared dead sooner, and more often wrongly.
  std::uint32_t suspicion_mult = 4;
  std::uint32_t suspicion_max_mult = 6;
  /// Differs from memberlist: an unconfirmed suspicion lasts at most this long (but never below the minimum),
  /// so that a death is known everywhere within 60 s. Higher: slower in the worst case; lower: more false
  /// deaths.
  std::int64_t suspicion_max_ms = 40'000;

  // Dissemination (section 8)
  std::int64_t gossip_interval_ms = 200;  ///< half: updates spread twice as fast, in more packets
  std::uint32_t gossip_nodes = 3;         ///< how many nodes get a packet each time
  std::uint32_t retransmit_mult = 4;      ///< with 2, a node misses one message in 50
  /// Differs from memberlist: small clusters repeat messages as often as one of 10 to 99 nodes. With few
  /// members, half of the messages go back to nodes that know them: with 1, one of 5 nodes misses one death
  /// in 500, and detects it 8 s later.
  std::uint32_t min_retransmit_scale = 2;
  std::int64_t gossip_to_dead_ms =
      30'000;                         ///< how long a dead member still gets gossip, so that it can refute
  std::size_t packet_bytes = 1'400;   ///< of a datagram; above the path's MTU it is fragmented
  std::size_t encryption_bytes = 29;  ///< of these for AES-GCM
  std::size_t queue_entries = 4'096;  ///< per queue; above that the most often sent are dropped

  // Anti-entropy (section 9)
  /// Up to 32 members; longer above. Lower: more often O(n) bytes.
  std::int64_t push_pull_interval_ms = 15'000;
  std::int64_t stream_timeout_ms = 10'000;  ///< for a whole exchange
  /// Not in memberlist: further exchanges after a join, with a random member; halves the time after many
  /// joins.
  std::int64_t extra_push_pulls_ms[2]{2'000, 6'000};
  std::size_t max_members = 65'536;  ///< 32 bytes each; further ones are ignored

  // Dead members
  /// Not in memberlist's defaults: after this time the name of a dead member may be used at another address.
  std::int64_t reclaim_ms = 30'000;
  /// How long dead and left members are kept (memberlist: 30 s; Serf: 24 h).
  std::int64_t forget_ms = 24 * 3'600'000;
  /// Not in Serf: of the members that have left, only the latest are kept that long. Machines that come and go under
  /// new names would take 4 KB each, and be copied with every change of the cluster.
  std::size_t max_left = 100;
  /// The others are kept until no message that calls them alive is on its way any more.
  std::int64_t surplus_left_ms = 300'000;

  // Leaving (section 6)
  std::int64_t leave_timeout_ms = 5'000;  ///< time for informing enough other nodes
  /// After that it still responds to probes, so that no node suspects it.
  std::int64_t leave_linger_ms = 1'000;
};

struct SerfConfig {
  SwimConfig swim;

  std::int64_t leave_intent_ms = 5'000;  ///< time for announcing the intent to leave, before leaving
  /// How often a failed member is contacted. Lower: a partition heals sooner by itself, at the cost of more
  /// connections.
  std::int64_t reconnect_interval_ms = 30'000;
  std::int64_t recent_intent_ms = 300'000;  ///< how long intents about unknown nodes are kept
  std::size_t recent_intents = 1'024;       ///< how many intents about unknown nodes are kept
  std::size_t user_event_bytes = 512;       ///< size limit for an event's name and payload
  /// Total size of the kept events, which each push/pull contains.
  std::size_t past_event_bytes = 256 * 1024;
  /// A node that joins for the first time does not receive past events.
  bool ignore_old_events = true;
};

}  // namespace p2p::gossip
