// The decoded gossip messages (docs/protocol/gossip.md, section 3). Envelopes (compound, compression,
// checksum, encryption) are handled by the Codec and the Keyring.
//
// Fields are named after those of the protocol. A field missing in a message is empty or zero here.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "gossip/node_info.hpp"

namespace p2p::gossip {

/// Requests an Ack. `node`: the intended receiver; a node with another name does not respond.
struct Ping {
  std::uint32_t seq = 0;
  std::string node;
  std::optional<Endpoint> source;  ///< where to send the Ack; unset: the sender's address
  std::string source_node;
};

/// Requests that the receiver pings `target` on the sender's behalf.
struct IndirectPing {
  std::uint32_t seq = 0;
  Endpoint target;
  std::string node;
  bool nack = false;  ///< send a Nack when the target does not respond
  std::optional<Endpoint> source;
  std::string source_node;
};

struct Ack {
  std::uint32_t seq = 0;
  std::optional<Bytes> payload;  ///< a network coordinate, or nil
};

/// The relay of an IndirectPing is reachable, but its target has not responded.
struct Nack {
  std::uint32_t seq = 0;
};

struct Suspect {
  std::uint32_t incarnation = 0;
  std::string node;
  std::string from;
};

/// `from` equals `node` when the node leaves by itself.
struct Dead {
  std::uint32_t incarnation = 0;
  std::string node;
  std::string from;
};

struct Alive {
  std::uint32_t incarnation = 0;
  NodeInfoPtr info;  ///< never null
};

enum class NodeState : std::uint8_t { alive = 0, suspect = 1, dead = 2, left = 3 };  // numbers of the wire

struct PushNode {
  NodeInfoPtr info;  ///< never null
  std::uint32_t incarnation = 0;
  NodeState state = NodeState::alive;
};

/// The complete state of a node, exchanged over a stream (anti-entropy).
struct PushPull {
  bool join = false;
  std::vector<PushNode> nodes;
  Bytes user_state;  ///< Serf's, or empty
};

/// A message that memberlist only transports: a Serf message, beginning with its type byte.
struct User {
  Bytes body;
};

/// A response on a stream: the request could not be understood.
struct ErrorReply {
  std::string error;
};

using Message = std::variant<Ping, IndirectPing, Ack, Nack, Suspect, Dead, Alive, PushPull, User, ErrorReply>;

/// The names used in metrics, by index in Message.
inline constexpr std::array<std::string_view, std::variant_size_v<Message>> message_names{
    "ping", "indirect_ping", "ack", "nack", "suspect", "dead", "alive", "push_pull", "user", "error"};

}  // namespace p2p::gossip
