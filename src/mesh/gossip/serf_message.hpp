// SerfMessage: Serf's messages, transported in memberlist's User messages (docs/protocol/gossip.md, section
// 10), with encoder and decoder.
//
// The limits of gossip/limits.hpp apply. Unknown types are errors, unknown keys are skipped.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.hpp"
#include "gossip/node_info.hpp"

namespace p2p::gossip {

using LamportTime = std::uint64_t;

/// The node leaves on purpose: when it stops responding it has left, not failed.
struct LeaveIntent {
  LamportTime ltime = 0;
  std::string node;
  bool prune = false;  ///< also remove its record
};

struct JoinIntent {
  LamportTime ltime = 0;
  std::string node;
};

struct UserEvent {
  LamportTime ltime = 0;
  std::string name;
  Bytes payload;
  bool coalesce = false;  ///< of several events with this name only the last one matters
};

/// The user events of one Lamport time, in Serf's state.
struct PastEvents {
  struct Event {
    std::string name;
    Bytes payload;
  };
  LamportTime ltime = 0;
  std::vector<Event> events;
};

/// The Serf part of a push/pull.
struct SerfState {
  LamportTime ltime = 0, event_ltime = 0, query_ltime = 0;
  std::vector<std::pair<std::string, LamportTime>> status_ltimes;  ///< of each member's last intent
  std::vector<std::string> left_members;
  /// Only slots with events; on the wire they are in a ring of 512 slots, with nil in the empty ones.
  std::vector<PastEvents> events;
};

struct Query {
  LamportTime ltime = 0;
  std::uint32_t id = 0;
  Endpoint from;  ///< where to send responses
  std::string source_node;
  std::vector<Bytes> filters;
  std::uint32_t flags = 0;
  std::uint8_t relay_factor = 0;
  std::int64_t timeout_ns = 0;
  std::string name;
  Bytes payload;
};
inline constexpr std::uint32_t query_wants_ack = 1;
inline constexpr std::uint32_t query_not_rebroadcast = 2;

struct QueryResponse {
  LamportTime ltime = 0;
  std::uint32_t id = 0;
  std::string from;
  std::uint32_t flags = 0;  ///< 1: only acknowledges the query
  Bytes payload;
};

/// The responding node's record of a disputed name.
struct ConflictResponse {
  std::string name;
  Endpoint at;
  std::vector<std::pair<std::string, std::string>> tags;
  std::int64_t status = 0;
  ProtocolVersions versions{};
};

struct KeyRequest {
  Bytes key;
};

struct KeyResponse {
  bool result = false;
  std::string message;
  std::vector<std::string> keys;  ///< base64
  std::string primary_key;
};

/// Requests that `message`, a Serf message with its type byte, is forwarded.
struct Relay {
  Endpoint to;
  std::string node;
  Bytes message;
};

using SerfMessage = std::variant<LeaveIntent, JoinIntent, SerfState, UserEvent, Query, QueryResponse,
                                 ConflictResponse, KeyRequest, KeyResponse, Relay>;

/// Encodes the body of a User message, or the user state of a PushPull.
[[nodiscard]] Bytes encode_serf(const SerfMessage& message);
[[nodiscard]] std::size_t encoded_serf_size(const SerfMessage& message);
[[nodiscard]] Result<SerfMessage> decode_serf(std::string_view body);

/// The first byte of each message.
enum class SerfType : std::uint8_t {
  leave = 0,
  join = 1,
  push_pull = 2,
  user_event = 3,
  query = 4,
  query_response = 5,
  conflict_response = 6,
  key_request = 7,
  key_response = 8,
  relay = 9
};

inline constexpr std::size_t event_ring = 512;  ///< slots for past events in an agent's state

}  // namespace p2p::gossip
