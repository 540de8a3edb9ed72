#include "cluster/gossip_probe.hpp"

#include <algorithm>
#include <utility>

#include "gossip/codec.hpp"

namespace p2p {
namespace {

constexpr int pings_per_member = 3;  // to each member, spread over the timeout, since packets may be lost

bool is_probe_done(const GossipProbe::Member& member) {
  return member.udp_ok && (member.tcp_ok || !member.tcp_error.empty());
}

}  // namespace

Result<std::unique_ptr<GossipProbe>> GossipProbe::make(Loop& loop, std::vector<Secret> keys, Random& random) {
  if (keys.empty()) return fail(Errc::invalid_params, "gossip: no key is configured");
  Result<gossip::Keyring> ring = gossip::Keyring::make(std::move(keys.front()), random);
  for (std::size_t i = 1; ring && i < keys.size(); ++i)
    if (auto added = ring->add(std::move(keys[i])); !added) return fail(added.error());
  if (!ring) return fail(ring.error());
  return std::unique_ptr<GossipProbe>(new GossipProbe(loop, *std::move(ring)));
}

void GossipProbe::start(std::vector<Member> members, std::chrono::milliseconds timeout, Done done) {
  members_ = std::move(members);
  done_ = std::move(done);
  const Instant now = loop_.clock().now();
  for (const bool v6 : {false, true}) open_udp_socket(v6);
  for (std::size_t i = 0; i < members_.size(); ++i)
    streams_.open(first_seq_ + i, members_[i].at, keys_.seal_frame(gossip::encode_stream(ping(i))),
                  now + timeout);
  timers_.push_back(loop_.post_at(now + timeout, [this] { end(); }));
  for (int i = 0; i < pings_per_member; ++i)
    timers_.push_back(loop_.post_at(now + timeout * i / pings_per_member, [this] { send_pings(); }));
  end_when_done();
}

/// Not at once: this may be called by a socket that is about to be closed.
void GossipProbe::end_when_done() {
  if (!std::ranges::all_of(members_, is_probe_done) || !done_) return;
  cancel_timers();
  timers_.push_back(loop_.post_at(loop_.clock().now(), [this] { end(); }));
}

void GossipProbe::end() {
  cancel_timers();
  for (auto& socket : udp_sockets_) socket.reset();
  for (std::size_t i = 0; i < members_.size(); ++i) streams_.close(first_seq_ + i);
  first_seq_ += static_cast<std::uint32_t>(members_.size());
  std::exchange(done_, {})(std::exchange(members_, {}));
}

void GossipProbe::cancel_timers() {
  for (const Executor::TimerId timer : std::exchange(timers_, {})) loop_.cancel(timer);
}

/// If all members are on this machine, the socket is bound to loopback.
void GossipProbe::open_udp_socket(bool v6) {
  const auto of_family = [&](const Member& member) { return member.at.v6 == v6; };
  if (std::ranges::none_of(members_, of_family)) return;
  const bool local = std::ranges::all_of(
      members_, [&](const Member& member) { return !of_family(member) || member.at.is_loopback(); });
  const char* any = v6 ? "::" : "0.0.0.0";
  const char* loopback = v6 ? "::1" : "127.0.0.1";
  auto socket = UdpSocket::bind(*Endpoint::parse(local ? loopback : any, 0));
  if (!socket) return;  // its members are then reported as not reachable over UDP
  udp_sockets_[v6 ? 1 : 0] = *std::move(socket);
  udp_sockets_[v6 ? 1 : 0]->receive(
      loop_, [this](const Endpoint& from, std::string_view sealed) { on_datagram(from, sealed); });
}

void GossipProbe::send_pings() {
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const Member& member = members_[i];
    UdpSocket* socket = udp_sockets_[member.at.v6 ? 1 : 0].get();
    if (socket != nullptr && !member.udp_ok)
      (void)socket->send(member.at, keys_.seal(gossip::encode_packet(std::vector{ping(i)})));
  }
}

gossip::Message GossipProbe::ping(std::size_t index) const {
  gossip::Ping ping;
  ping.seq = first_seq_ + static_cast<std::uint32_t>(index);
  ping.node = members_[index].id;
  return ping;
}

GossipProbe::Member* GossipProbe::find_member(std::uint64_t number) {
  if (number < first_seq_ || number - first_seq_ >= members_.size()) return nullptr;
  return &members_[number - first_seq_];
}

void GossipProbe::on_datagram(const Endpoint& from, std::string_view sealed) {
  const auto plain = keys_.open(sealed);
  const auto parts = plain ? gossip::decode_packet(*plain) : fail(plain.error());
  if (!parts) return;
  for (const gossip::Message& part : *parts)
    if (const auto* ack = std::get_if<gossip::Ack>(&part))
      if (Member* member = find_member(ack->seq); member != nullptr && member->at == from)
        member->udp_ok = true;
  end_when_done();
}

void GossipProbe::on_frame(gossip::StreamId id, std::string frame) {
  Member* member = find_member(id);
  if (member == nullptr) return;
  const auto plain = keys_.open_frame(frame);
  const auto message = plain ? gossip::decode_stream(*plain) : fail(plain.error());
  const auto* ack = message ? std::get_if<gossip::Ack>(&*message) : nullptr;
  member->tcp_ok = ack != nullptr && ack->seq == id;
  if (!member->tcp_ok)
    member->tcp_error =
        "unexpected response: the program at that address is not a node of this cluster, or has a different "
        "gossip key";
  end_when_done();
}

void GossipProbe::on_stream_failed(gossip::StreamId id, const Error& why) {
  if (Member* member = find_member(id)) member->tcp_error = why.message();
  end_when_done();
}

}  // namespace p2p
