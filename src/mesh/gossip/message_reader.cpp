#include "gossip/message_reader.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "gossip/msgpack.hpp"

namespace p2p::gossip {
namespace {

// A node as encoded in an Alive or a push/pull; views into the input. It is validated after reading: an
// invalid node is skipped in a push/pull, while malformed MessagePack makes the whole message invalid.
struct NodeRecord {
  std::string_view node, address, meta;
  std::uint64_t port = 0, incarnation = 0, state = 0;
  ProtocolVersions versions{};
  std::uint64_t version_count = 0;  // may be more than six; fewer have crashed Serf agents

  // Reads the value of `key`, or returns false. `name_key`: the key of the name, which differs between the
  // two messages.
  bool read(MsgpackReader& in, std::string_view key, std::string_view name_key);
  // Why the record is invalid; empty when it is valid.
  [[nodiscard]] std::string_view validation_error() const;
  // Only for a valid record.
  [[nodiscard]] NodeInfoPtr info() const;

 private:
  void read_versions(MsgpackReader& in);
};

// Bytes, or a list of numbers, which some MessagePack writers use for bytes.
void NodeRecord::read_versions(MsgpackReader& in) {
  if (in.next() != MsgpackHead::Kind::array) {
    const std::string_view raw = in.raw();
    version_count = raw.size();
    std::copy_n(raw.begin(), std::min(raw.size(), versions.size()), versions.begin());
    return;
  }
  version_count = in.array();
  for (std::uint64_t i = 0; i < version_count && in.ok(); ++i) {
    const auto version = in.number_of<std::uint8_t>();
    if (i < versions.size()) versions[i] = version;
  }
}

bool NodeRecord::read(MsgpackReader& in, std::string_view key, std::string_view name_key) {
  if (key == name_key)
    node = in.raw();
  else if (key == "Addr")
    address = in.raw();
  else if (key == "Port")
    port = in.number();
  else if (key == "Meta")
    meta = in.raw();
  else if (key == "Incarnation")
    incarnation = in.number();
  else if (key == "State")
    state = in.number();
  else if (key == "Vsn")
    read_versions(in);
  else
    return false;
  return true;
}

std::string_view NodeRecord::validation_error() const {
  if (node.empty()) return "malformed gossip message: a node name in it is empty";
  if (node.size() > name_limit) return "malformed gossip message: a node name in it is over 255 bytes";
  if (!make_endpoint(address, 0)) return "an address in the gossip message is neither IPv4 nor IPv6";
  if (meta.size() > meta_limit) return "malformed gossip message: a node's tags in it exceed 512 bytes";
  if (version_count < versions.size())
    return "malformed gossip message: its list of protocol versions (Vsn) is incomplete";
  if (versions[0] == 0 || versions[1] == 0 || versions[0] > versions[1])
    return "malformed gossip message: its range of protocol versions (Vsn) is invalid";
  if (port > 0xffff) return "malformed gossip message: a node's port in it is over 65535";
  if (incarnation > 0xffff'ffff) return "malformed gossip message: its field Incarnation exceeds 32 bits";
  if (state > static_cast<unsigned>(NodeState::left))
    return "the gossip message gives a node an unknown status";
  return {};
}

NodeInfoPtr NodeRecord::info() const {
  const auto at = make_endpoint(address, static_cast<std::uint16_t>(port)).value_or(Endpoint{});
  return NodeInfoPtr(new NodeInfo(std::string(node), at, Bytes(meta), versions));
}

// Where to send the response to a ping.
struct ReadSource {
  std::string_view address, node;
  std::uint16_t port = 0;

  bool read(MsgpackReader& in, std::string_view key) {
    if (key == "SourceAddr")
      address = in.raw();
    else if (key == "SourcePort")
      port = in.number_of<std::uint16_t>();
    else if (key == "SourceNode")
      node = in.raw(name_limit);
    else
      return false;
    return true;
  }
  [[nodiscard]] std::optional<Endpoint> at(MsgpackReader& in) const {
    if (address.empty()) return std::nullopt;
    return read_endpoint(in, address, port);
  }
};

Ping read_ping(MsgpackReader& in) {
  Ping ping;
  ReadSource source;
  read_fields(in, [&](std::string_view key) {
    if (key == "SeqNo")
      ping.seq = in.number_of<std::uint32_t>();
    else if (key == "Node")
      ping.node = in.raw(name_limit);
    else
      return source.read(in, key);
    return true;
  });
  ping.source = source.at(in);
  ping.source_node = source.node;
  return ping;
}

IndirectPing read_indirect_ping(MsgpackReader& in) {
  IndirectPing ping;
  ReadSource source;
  std::string_view target;
  std::uint16_t port = 0;
  read_fields(in, [&](std::string_view key) {
    if (key == "SeqNo")
      ping.seq = in.number_of<std::uint32_t>();
    else if (key == "Target")
      target = in.raw();
    else if (key == "Port")
      port = in.number_of<std::uint16_t>();
    else if (key == "Node")
      ping.node = in.raw(name_limit);
    else if (key == "Nack")
      ping.nack = in.boolean();
    else
      return source.read(in, key);
    return true;
  });
  ping.target = read_endpoint(in, target, port);
  ping.source = source.at(in);
  ping.source_node = source.node;
  return ping;
}

Ack read_ack(MsgpackReader& in) {
  Ack ack;
  read_fields(in, [&](std::string_view key) {
    if (key == "SeqNo")
      ack.seq = in.number_of<std::uint32_t>();
    else if (key == "Payload")
      ack.payload = in.raw_or_nil();
    else
      return false;
    return true;
  });
  return ack;
}

Nack read_nack(MsgpackReader& in) {
  Nack nack;
  read_fields(in, [&](std::string_view key) {
    if (key != "SeqNo") return false;
    nack.seq = in.number_of<std::uint32_t>();
    return true;
  });
  return nack;
}

// Suspect and Dead have the same fields.
template <class Accusation>
Accusation read_accusation(MsgpackReader& in) {
  Accusation accusation;
  read_fields(in, [&](std::string_view key) {
    if (key == "Incarnation")
      accusation.incarnation = in.number_of<std::uint32_t>();
    else if (key == "Node")
      accusation.node = in.raw(name_limit);
    else if (key == "From")
      accusation.from = in.raw(name_limit);
    else
      return false;
    return true;
  });
  return accusation;
}

Alive read_alive(MsgpackReader& in) {
  NodeRecord record;
  read_fields(in, [&](std::string_view key) { return key != "State" && record.read(in, key, "Node"); });
  if (const auto why = record.validation_error(); !why.empty()) in.set_error(why);
  if (!in.ok()) return {};
  return {.incarnation = static_cast<std::uint32_t>(record.incarnation), .info = record.info()};
}

// The smallest encoding of a valid node: six keys and their values. Used only to reserve memory.
constexpr std::size_t smallest_node = 32;

PushPull read_push_pull(MsgpackReader& in, SkippedParts& skipped) {
  const PushPullHeader header = read_push_pull_header(in);
  PushPull state;
  state.join = header.join;
  if (!in.ok()) return state;
  state.nodes.reserve(std::min<std::size_t>(header.nodes, in.rest().size() / smallest_node));
  for (std::uint64_t i = 0; i < header.nodes && in.ok(); ++i) {
    NodeRecord record;
    read_fields(in, [&](std::string_view key) { return record.read(in, key, "Name"); });
    if (!record.validation_error().empty()) {
      ++skipped.invalid;
      continue;
    }
    state.nodes.push_back({.info = record.info(),
                           .incarnation = static_cast<std::uint32_t>(record.incarnation),
                           .state = static_cast<NodeState>(record.state)});
  }
  state.user_state = in.bytes(header.user_state_size);
  return state;
}

User read_user_on_stream(MsgpackReader& in) {
  const std::uint64_t size = read_user_size(in);
  return {.body = Bytes(in.bytes(size))};
}

ErrorReply read_error(MsgpackReader& in) {
  ErrorReply reply;
  read_fields(in, [&](std::string_view key) {
    if (key != "Error") return false;
    reply.error = in.raw().substr(0, error_limit);
    return true;
  });
  return reply;
}

Result<Message> finish(const MsgpackReader& in, std::string_view what, Message message) {
  if (!in.ok()) return fail(Errc::parse_error, fmt::format("{}: {}", what, in.error()));
  return message;
}

Result<Message> no_message(std::string_view where, char type) {
  return fail(Errc::parse_error, fmt::format("{} holds a gossip message of the unexpected type {}", where,
                                             static_cast<unsigned char>(type)));
}

}  // namespace

PushPullHeader read_push_pull_header(MsgpackReader& in) {
  PushPullHeader header;
  read_fields(in, [&](std::string_view key) {
    if (key == "Nodes")
      header.nodes = in.number(nodes_limit);
    else if (key == "UserStateLen")
      header.user_state_size = in.number();
    else if (key == "Join")
      header.join = in.boolean();
    else
      return false;
    return true;
  });
  return header;
}

std::uint64_t read_user_size(MsgpackReader& in) {
  std::uint64_t size = 0;
  read_fields(in, [&](std::string_view key) {
    if (key != "UserMsgLen") return false;
    size = in.number();
    return true;
  });
  return size;
}

Result<Message> read_packet_message(std::string_view bytes) {
  if (bytes.empty()) return fail(Errc::parse_error, "the gossip message is empty");
  MsgpackReader in(bytes.substr(1));
  // No default: the types of envelopes and streams, and unknown ones, are handled below.
  switch (static_cast<MessageType>(bytes.front())) {
    case MessageType::ping: return finish(in, "ping", read_ping(in));
    case MessageType::indirect_ping: return finish(in, "indirectPing", read_indirect_ping(in));
    case MessageType::ack: return finish(in, "ack", read_ack(in));
    case MessageType::nack: return finish(in, "nack", read_nack(in));
    case MessageType::suspect: return finish(in, "suspect", read_accusation<Suspect>(in));
    case MessageType::alive: return finish(in, "alive", read_alive(in));
    case MessageType::dead: return finish(in, "dead", read_accusation<Dead>(in));
    case MessageType::user: return User{.body = Bytes(bytes.substr(1))};
    case MessageType::push_pull:
    case MessageType::compound:
    case MessageType::compress:
    case MessageType::encrypt:
    case MessageType::has_crc:
    case MessageType::error:
    case MessageType::label: break;
  }
  return no_message("a datagram", bytes.front());
}

Result<Message> read_stream_message(std::string_view bytes, SkippedParts& skipped) {
  if (bytes.empty()) return fail(Errc::parse_error, "the gossip connection carried no data");
  MsgpackReader in(bytes.substr(1));
  switch (static_cast<MessageType>(bytes.front())) {
    case MessageType::ping: return finish(in, "ping", read_ping(in));
    case MessageType::ack: return finish(in, "ack", read_ack(in));
    case MessageType::push_pull: return finish(in, "pushPull", read_push_pull(in, skipped));
    case MessageType::user: return finish(in, "user", read_user_on_stream(in));
    case MessageType::error: return finish(in, "err", read_error(in));
    case MessageType::indirect_ping:
    case MessageType::suspect:
    case MessageType::alive:
    case MessageType::dead:
    case MessageType::compound:
    case MessageType::compress:
    case MessageType::encrypt:
    case MessageType::nack:
    case MessageType::has_crc:
    case MessageType::label: break;
  }
  return no_message("a TCP connection", bytes.front());
}

}  // namespace p2p::gossip
