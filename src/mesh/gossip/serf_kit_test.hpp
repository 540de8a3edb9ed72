// One SerfCore named "me" at 10.0.0.1; the test plays all other nodes.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "gossip/codec.hpp"
#include "gossip/serf_core.hpp"

namespace p2p::gossip {

struct SerfTest : testing::Test {
  static Endpoint place(std::uint8_t last) {
    Endpoint at;
    at.address = {10, 0, 0, last};
    at.port = 7946;
    return at;
  }
  static NodeInfoPtr node(std::string name, std::uint8_t last, const Tags& tags = {}) {
    return new NodeInfo(std::move(name), place(last), encode_tags(tags).value());
  }

  explicit SerfTest(KeyringControl* keys = nullptr) : serf({}, node("me", 1), 42, 0, keys) { act(); }

  void receive(std::vector<Message> parts) {
    serf.on_packet(now, place(2), parts);
    act();
  }
  void receive(const SerfMessage& message) {
    std::vector<Message> parts;
    parts.emplace_back(User{encode_serf(message)});
    receive(std::move(parts));
  }
  void know(std::string name, std::uint8_t last, std::uint32_t incarnation = 1, const Tags& tags = {}) {
    receive(std::vector<Message>{Alive{incarnation, node(std::move(name), last, tags)}});
  }
  void dies(const std::string& name) { receive(std::vector<Message>{Dead{1, name, "other"}}); }
  /// A push/pull started by another node.
  void receive_state(SerfState state, std::vector<PushNode> nodes = {}) {
    PushPull all{false, std::move(nodes), encode_serf(std::move(state))};
    serf.on_stream(now, incoming_stream | ++streams_in, all);
    act();
  }
  /// A join of this node that gets this state as the response.
  void join_to(SerfState state, std::vector<PushNode> nodes = {}) {
    serf.join(now, place(9));
    act();
    ASSERT_FALSE(streams.empty());
    PushPull all{true, std::move(nodes), encode_serf(std::move(state))};
    serf.on_stream(now, streams.back().id, all);
    act();
  }
  void pass(TimePoint span) {
    const TimePoint end = now + span;
    while (serf.next_deadline() <= end) {
      now = std::max(now, serf.next_deadline());
      serf.on_timer(now);
      ++wakes;
      act();
    }
    now = end;
  }

  void act() {
    for (Action& action : serf.take_actions()) {
      if (auto* packet = std::get_if<SendPacket>(&action)) packets.push_back(std::move(*packet));
      if (auto* stream = std::get_if<OpenStream>(&action)) streams.push_back(std::move(*stream));
      if (auto* reply = std::get_if<StreamReply>(&action)) replies.push_back(std::move(*reply));
      if (auto* notify = std::get_if<Notify>(&action)) events.push_back(std::move(notify->event));
      if (auto* result = std::get_if<JoinResult>(&action)) joins.push_back(std::move(*result));
      if (std::holds_alternative<LeaveDone>(action)) left = true;
    }
  }

  MemberStatus status(std::string_view name) {
    const Record* record = serf.swim().record(name);
    return record == nullptr ? MemberStatus::none : status_of(*record);
  }
  [[nodiscard]] std::ptrdiff_t event_count(MemberEventKind kind, std::string_view name) const {
    return std::ranges::count_if(events, [&](const MemberEvent& event) {
      return event.kind == kind && (event.node == nullptr ? event.name : event.node->name) == name;
    });
  }
  /// Serf messages of one type sent so far, with their destinations.
  template <class Kind>
  [[nodiscard]] std::vector<std::pair<Endpoint, Kind>> sent() const {
    std::vector<std::pair<Endpoint, Kind>> found;
    for (const SendPacket& packet : packets)
      for (const Message& part : packet.parts)
        if (const auto* user = std::get_if<User>(&part))
          if (const auto message = decode_serf(user->body))
            if (const auto* kind = std::get_if<Kind>(&*message)) found.emplace_back(packet.to, *kind);
    return found;
  }
  /// The state that this node would send in a push/pull.
  [[nodiscard]] SerfState state() {
    serf.on_stream(now, incoming_stream | ++streams_in, PushPull{});
    act();
    const auto& push_pull = std::get<PushPull>(replies.back().message);
    return std::get<SerfState>(decode_serf(push_pull.user_state).value());
  }

  SerfCore serf;
  TimePoint now = 1'000'000;
  StreamId streams_in = 0;
  std::vector<SendPacket> packets;
  std::vector<OpenStream> streams;
  std::vector<StreamReply> replies;
  std::vector<MemberEvent> events;
  std::vector<JoinResult> joins;
  bool left = false;
  std::size_t wakes = 0;  // of timers
};

}  // namespace p2p::gossip
