#include "cluster/gossip_probe.hpp"

#include <gtest/gtest.h>

#include "gossip/codec.hpp"
#include "net/http_server/http_server.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct ProbedHttpHandler final : HttpHandler {
  void on_request(const HttpRequest&, HttpExchange& exchange) override { exchange.respond({}); }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error&, std::string&) override { return {}; }
};

/// A member on loopback that acknowledges pings for its name, by datagram and by stream.
class Member final : public StreamListener {
 public:
  Member(Loop& loop, Random& random, Log& log, std::string id, char key = 'k')
      : id_(std::move(id)),
        keys_(*gossip::Keyring::make(Secret(std::string(32, key)), random)),
        server_(loop, handler_, log, {}, ""),
        streams_(loop, *this) {
    server_.divert_non_http("\x0a", [this](HttpServer::Diverted connection) {
      streams_.accept(connection.socket.release(), connection.client, std::move(connection.read));
    });
    at = *server_.listen(*Endpoint::parse("127.0.0.1", 0));
    packets_ = *UdpSocket::bind(at);
    packets_->receive(loop, [this](const Endpoint& from, std::string_view sealed) {
      const auto plain = keys_.open(sealed);
      if (!plain) return;
      const auto parts = *gossip::decode_packet(*plain);
      if (const auto seq = seq_of(parts.front()))
        (void)packets_->send(from, keys_.seal(gossip::encode_packet(std::vector{ack(seq)})));
    });
  }
  void on_frame(gossip::StreamId id, std::string frame) override {
    const auto plain = keys_.open_frame(frame);
    const auto seq = plain ? seq_of(*gossip::decode_stream(*plain)) : 0;
    if (seq == 0) return streams_.close(id);
    streams_.reply(id, keys_.seal_frame(gossip::encode_stream(ack(seq))));
  }
  void on_stream_failed(gossip::StreamId, const Error&) override {}

  Endpoint at;

 private:
  [[nodiscard]] std::uint32_t seq_of(const gossip::Message& message) const {
    const auto* ping = std::get_if<gossip::Ping>(&message);
    return ping != nullptr && ping->node == id_ ? ping->seq : 0;
  }
  static gossip::Message ack(std::uint32_t seq) {
    gossip::Ack ack;
    ack.seq = seq;
    return ack;
  }

  std::string id_;
  gossip::Keyring keys_;
  ProbedHttpHandler handler_;
  HttpServer server_;
  StreamTransport streams_;
  std::unique_ptr<UdpSocket> packets_;
};

struct GossipProbeTest : testing::Test {
  std::unique_ptr<GossipProbe> probe(char key = 'k') {
    std::vector<Secret> keys;
    keys.emplace_back(std::string(32, key));
    return *GossipProbe::make(loop, std::move(keys), random);
  }

  /// Whom the probe has reached.
  std::vector<GossipProbe::Member> run(GossipProbe& probing, std::vector<GossipProbe::Member> members,
                                       std::chrono::milliseconds timeout = 200ms) {
    std::vector<GossipProbe::Member> probed;
    probing.start(std::move(members), timeout, [&](std::vector<GossipProbe::Member> result) {
      probed = std::move(result);
      loop.stop();
    });
    loop.run();
    return probed;
  }

  SystemClock clock;
  SystemRandom random;
  CaptureLog log;
  Loop loop{clock, nullptr};
};

TEST_F(GossipProbeTest, reachable_members_respond_over_udp_and_tcp) {
  Member answering(loop, random, log, "a"), other(loop, random, log, "b");
  const auto running_probe = probe();
  for (int round = 0; round < 2; ++round) {  // and again
    const auto members =
        run(*running_probe, {{.id = "a", .at = answering.at}, {.id = "b", .at = other.at}}, 60s);
    ASSERT_EQ(members.size(), 2U);
    for (const GossipProbe::Member& member : members)
      EXPECT_TRUE(member.udp_ok && member.tcp_ok) << member.id << ": " << member.tcp_error;
  }
}

TEST_F(GossipProbeTest, a_member_with_another_key_or_name_times_out) {
  Member other_key(loop, random, log, "a", 'x'), renamed(loop, random, log, "c");
  const auto members = run(*probe(), {{.id = "a", .at = other_key.at}, {.id = "b", .at = renamed.at}});
  ASSERT_EQ(members.size(), 2U);
  for (const GossipProbe::Member& member : members) {
    EXPECT_FALSE(member.udp_ok || member.tcp_ok) << member.id;
    EXPECT_FALSE(member.tcp_error.empty()) << member.id;
  }
}

TEST_F(GossipProbeTest, a_refused_connection_is_reported) {
  Endpoint nowhere;
  {
    Member gone(loop, random, log, "a");
    nowhere = gone.at;
  }
  const auto members = run(*probe(), {{.id = "a", .at = nowhere}});
  ASSERT_EQ(members.size(), 1U);
  EXPECT_FALSE(members[0].udp_ok || members[0].tcp_ok);
  EXPECT_NE(members[0].tcp_error.find("refused"), std::string::npos) << members[0].tcp_error;
}

TEST_F(GossipProbeTest, without_a_key_there_is_no_probe) {
  EXPECT_EQ(GossipProbe::make(loop, {}, random).error().code(), Errc::invalid_params);
}

}  // namespace
}  // namespace p2p
