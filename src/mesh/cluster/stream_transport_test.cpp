#include "cluster/stream_transport.hpp"

#include <map>
#include <vector>

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "gossip/codec.hpp"
#include "gossip/stream_framer.hpp"
#include "net/http_server/http_server.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A frame in the keyring's format, but not encrypted.
std::string frame(std::size_t size, char fill = 'x') {
  std::string bytes("\x0a", 1);
  for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>((size >> shift) & 0xff);
  return bytes + std::string(size, fill);
}

struct RecordingStreamListener final : StreamListener {
  void on_frame(gossip::StreamId id, std::string bytes) override {
    const bool incoming = (id & gossip::incoming_stream) != 0;
    if (!incoming || streams == nullptr || streams->mark_authenticated(id)) frames[id] = std::move(bytes);
  }
  void on_stream_failed(gossip::StreamId id, const Error& why) override { failures.emplace(id, why.code()); }
  std::map<gossip::StreamId, std::string> frames;
  std::map<gossip::StreamId, Errc> failures;
  StreamTransport* streams = nullptr;  // where it admits all; null: it holds no key
};

struct StreamHttpHandler final : HttpHandler {
  void on_request(const HttpRequest&, HttpExchange& exchange) override { exchange.respond({}); }
  std::size_t body_limit(const HttpRequest&) override { return 0; }
  std::string error_body(const Error&, std::string&) override { return {}; }
};

/// A loop with a server that passes gossip connections to `remote`.
struct StreamTransportTest : testing::Test {
  void SetUp() override {
    remote.streams = &remote_streams;
    server.divert_non_http("\x0a", [this](HttpServer::Diverted connection) {
      remote_streams.accept(connection.socket.release(), connection.client, std::move(connection.read));
    });
    at = *server.listen(*Endpoint::parse("127.0.0.1", 0));
  }
  bool until(const std::function<bool()>& holds) {
    const Instant end = clock.now() + 30s;
    while (!holds() && clock.now() < end) loop.poll();
    return holds();
  }
  void open(gossip::StreamId id, std::string bytes, std::chrono::milliseconds limit = 20s) {
    local_streams.open(id, at, std::move(bytes), clock.now() + limit);
  }

  SystemClock clock;
  CaptureLog log;
  Loop loop{clock, nullptr};
  StreamHttpHandler handler;
  HttpServer server{loop, handler, log, {}, ""};
  Endpoint at;
  RecordingStreamListener local, remote;
  StreamTransport local_streams{loop, local}, remote_streams{loop, remote};
};

TEST_F(StreamTransportTest, a_frame_and_its_reply_arrive) {
  const std::string request = frame(300'000, 'q'), response = frame(200'000, 'a');
  open(1, request);
  ASSERT_TRUE(until([&] { return !remote.frames.empty(); }));
  const gossip::StreamId id = remote.frames.begin()->first;
  EXPECT_NE(id & gossip::incoming_stream, 0U);
  EXPECT_EQ(remote.frames.begin()->second, request);
  remote_streams.reply(id, response);
  ASSERT_TRUE(until([&] { return local.frames.contains(1); }));
  EXPECT_EQ(local.frames.at(1), response);
  EXPECT_TRUE(until([&] { return remote_streams.incoming() == 0; }));
  EXPECT_TRUE(local.failures.empty());
}

TEST_F(StreamTransportTest, a_refused_connection_is_node_unreachable) {
  Endpoint gone = at;
  {
    HttpServer other(loop, handler, log, {}, "");
    gone = *other.listen(*Endpoint::parse("127.0.0.1", 0));
  }
  local_streams.open(1, gone, frame(3), clock.now() + 20s);
  ASSERT_TRUE(until([&] { return local.failures.contains(1); }));
  EXPECT_EQ(local.failures.at(1), Errc::node_unreachable);
}

TEST_F(StreamTransportTest, a_missing_reply_is_a_timeout_and_a_closed_stream_is_unreachable) {
  open(1, frame(3), 50ms);
  ASSERT_TRUE(until([&] { return local.failures.contains(1); }));
  EXPECT_EQ(local.failures.at(1), Errc::timeout);
  remote.frames.clear();
  open(2, frame(3));
  ASSERT_TRUE(until([&] { return !remote.frames.empty(); }));
  remote_streams.close(remote.frames.begin()->first);
  ASSERT_TRUE(until([&] { return local.failures.contains(2); }));
  EXPECT_EQ(local.failures.at(2), Errc::node_unreachable);
}

TEST_F(StreamTransportTest, a_frame_over_the_limit_closes_the_stream_without_a_callback) {
  open(1, frame(8).replace(1, 1, "\x7f"));
  ASSERT_TRUE(until([&] { return local.failures.contains(1); }));
  EXPECT_TRUE(remote.frames.empty());
  EXPECT_EQ(remote_streams.incoming(), 0U);
}

TEST_F(StreamTransportTest, serves_sixteen_streams_at_once_and_refuses_more) {
  for (gossip::StreamId id = 1; id <= 20; ++id) open(id, frame(3));
  ASSERT_TRUE(until([&] { return local.failures.size() == 4; }));
  EXPECT_EQ(remote_streams.incoming(), StreamTransport::max_authenticated);
  EXPECT_EQ(remote_streams.rejected(), 4U);
  for (const auto& [id, bytes] : std::map(remote.frames)) remote_streams.reply(id, frame(1));
  ASSERT_TRUE(until([&] { return local.frames.size() == 16; }));
  open(21, frame(3));
  EXPECT_TRUE(until([&] { return remote.frames.size() == 17; })) << "there is room again";
}

/// The client's end of an unauthenticated connection.
struct Client {
  explicit Client(StreamTransport& transport, const std::string& bytes, const Endpoint& from) {
    int ends[2] = {-1, -1};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    socket = UniqueFd(ends[0]);
    transport.accept(UniqueFd(ends[1]), from, bytes);
  }
  [[nodiscard]] bool hung_up() const {
    char byte = 0;
    return recv(socket.get(), &byte, 1, MSG_DONTWAIT) == 0;
  }
  UniqueFd socket;
};

TEST_F(StreamTransportTest, idle_unauthenticated_streams_do_not_block_members) {
  const std::string begun = frame(16'384).substr(0, 15);
  std::vector<Client> clients;
  for (int i = 0; i < 100; ++i) clients.emplace_back(remote_streams, begun, *Endpoint::parse("127.0.0.1", 5));
  EXPECT_EQ(remote_streams.unauthenticated(), StreamTransport::max_unauthenticated);
  EXPECT_EQ(remote_streams.rejected(), 100 - StreamTransport::max_unauthenticated);
  EXPECT_TRUE(clients.front().hung_up()) << "the oldest gives way";
  EXPECT_FALSE(clients.back().hung_up());
  open(1, frame(300'000));
  ASSERT_TRUE(until([&] { return !remote.frames.empty(); }));
  remote_streams.reply(remote.frames.begin()->first, frame(7));
  EXPECT_TRUE(until([&] { return local.frames.contains(1); }));
}

TEST_F(StreamTransportTest, one_address_has_a_maximum_of_unauthenticated_streams) {
  std::vector<Client> clients;
  clients.emplace_back(remote_streams, "\x0a", *Endpoint::parse("10.0.0.2", 5));
  for (std::uint16_t port = 1; port <= 30; ++port)
    clients.emplace_back(remote_streams, "\x0a", *Endpoint::parse("10.0.0.1", port));
  EXPECT_EQ(remote_streams.unauthenticated(), StreamTransport::max_unauthenticated_per_address + 1);
  EXPECT_FALSE(clients.front().hung_up()) << "another one";
  EXPECT_TRUE(clients.at(1).hung_up());
  EXPECT_EQ(remote_streams.last_rejected().port, 14);
}

TEST_F(StreamTransportTest, an_authenticated_stream_is_never_closed_for_unauthenticated_ones) {
  open(1, frame(3));
  ASSERT_TRUE(until([&] { return !remote.frames.empty(); }));
  std::vector<Client> clients;
  for (int i = 0; i < 100; ++i)
    clients.emplace_back(remote_streams, "\x0a", *Endpoint::parse("127.0.0.1", 5));
  remote_streams.reply(remote.frames.begin()->first, frame(7));
  EXPECT_TRUE(until([&] { return local.frames.contains(1); }));
}

TEST_F(StreamTransportTest, a_stream_without_a_header_is_closed_after_two_seconds) {
  const Client silent(remote_streams, "\x0a", *Endpoint::parse("127.0.0.1", 5));
  const Client slow(remote_streams, frame(9).substr(0, 6), *Endpoint::parse("127.0.0.1", 6));
  const Instant begun = clock.now();
  ASSERT_TRUE(until([&] { return remote_streams.unauthenticated() == 1; }));
  EXPECT_GE(clock.now() - begun, 1900ms);
  EXPECT_LT(clock.now() - begun, 9s);
  EXPECT_TRUE(silent.hung_up());
  EXPECT_FALSE(slow.hung_up());
}

TEST_F(StreamTransportTest, can_be_destroyed_with_open_streams_without_callbacks) {
  RecordingStreamListener listener;
  {
    StreamTransport streams(loop, listener);
    streams.open(1, at, frame(3), clock.now() + 20s);
    loop.poll();
  }
  for (int i = 0; i < 100; ++i) loop.poll();
  EXPECT_TRUE(listener.frames.empty() && listener.failures.empty());
}

}  // namespace
}  // namespace p2p
