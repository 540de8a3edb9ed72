// Action: what SwimCore and SerfCore ask their driver to do. They make the decisions; the driver owns the
// sockets, keys, clock and threads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/result.hpp"
#include "gossip/message.hpp"

namespace p2p::gossip {

using TimePoint = std::int64_t;  ///< microseconds of a monotonic clock
using StreamId = std::uint64_t;  ///< chosen by the side that opened the stream; never 0

/// Set in the ids of streams opened by other nodes, not in those of OpenStream.
inline constexpr StreamId incoming_stream = StreamId{1} << 63;

inline constexpr TimePoint milliseconds_us = 1'000;
inline constexpr TimePoint seconds_us = 1'000'000;

/// Send one datagram. Several parts are sent as a compound message.
struct SendPacket {
  Endpoint to;
  std::vector<Message> parts;
};

/// Connect and send `first`. Pass the one response to on_stream, or the error to on_stream_failed, by
/// `deadline`.
struct OpenStream {
  StreamId id = 0;
  Endpoint to;
  Message first;
  TimePoint deadline = 0;
};

/// Respond on an incoming stream, then close it.
struct StreamReply {
  StreamId id = 0;
  Message message;
};

/// Close an incoming stream without a response.
struct CloseStream {
  StreamId id = 0;
};

enum class MemberEventKind : std::uint8_t {
  joined,       ///< alive; before it was unknown, dead or had left
  updated,      ///< its tags or address changed, or whether it intends to leave
  suspected,    ///< a node could not reach it
  alive_again,  ///< it has refuted the suspicion
  failed,
  left,
  forgotten,  ///< its record was removed
  user_event,
  conflict  ///< another address claims its name
};

struct MemberEvent {
  MemberEventKind kind = MemberEventKind::joined;
  NodeInfoPtr node;               ///< null for user_event
  std::uint32_t incarnation = 0;  ///< of the record
  Endpoint other;                 ///< conflict: the second address
  std::uint64_t ltime = 0;        ///< user_event: its Lamport time
  std::string name;               ///< user_event
  Bytes payload;                  ///< user_event; conflict: the meta of the second node
};

struct Notify {
  MemberEvent event;
};

/// The result of a join. Without `error`, the seed's members are in the table.
struct JoinResult {
  Endpoint seed;
  std::optional<Errc> error;
  std::string message;  ///< details of the error for people; may be empty
};

/// Leaving is complete: enough other nodes have been informed, or the time for it has passed. No further
/// actions follow unless the core is called.
struct LeaveDone {};

using Action = std::variant<SendPacket, OpenStream, StreamReply, CloseStream, Notify, JoinResult, LeaveDone>;

}  // namespace p2p::gossip
