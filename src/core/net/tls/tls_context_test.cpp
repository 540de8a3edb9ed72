#include "net/tls/tls_context.hpp"

#include <array>
#include <optional>
#include <random>

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/http_client/server_clock.hpp"
#include "net/http_server/http_harness_test.hpp"
#include "net/sockets/byte_stream.hpp"
#include "net/tls/tls_kit_test.hpp"

namespace p2p::test {
namespace {

constexpr const char *node_uri = "p2p://c/coordinator/one", *client_uri = "p2p://c/worker/two";

/// An HTTPS server, and clients of it.
class TlsTest : public testing::Test, protected HttpHarness {
 protected:
  TlsTest() {
    server.require_tls(make_server());
    handler.on = [this](const HttpRequest& request, HttpExchange& exchange) {
      ASSERT_NE(request.tls, nullptr);
      seen = *request.tls;
      exchange.respond({.body = request.body.empty() ? request.path : request.body});
    };
  }

  TlsServerPtr make_server(Validity validity = {}) {
    const TlsCertificate internal = ca.issue("URI:" + std::string(node_uri), validity);
    const TlsCertificate for_people = public_ca.issue("DNS:admin.example,IP:127.0.0.1");
    auto made = TlsServer::make({.internal_name = "node.internal",
                                 .internal_certificate = internal,
                                 .client_ca = ca.certificate(),
                                 .public_certificate = &for_people});
    EXPECT_TRUE(made) << made.error().message();
    return made.value_or(nullptr);
  }
  TlsClient::Settings node_client() const {
    return {.server_name = "node.internal", .ca = ca.certificate(), .checks_name = false};
  }
  ServerAddress address(const TlsClient::Settings& settings) const {
    auto client = TlsClient::make(settings);
    EXPECT_TRUE(client) << client.error().message();
    return {at, client.value_or(nullptr)};
  }
  /// The response's body, or the error.
  std::string fetch(const ServerAddress& server_address, std::string json = {}) {
    std::optional<std::string> text;
    http_fetch(loop, server_address,
               {.target = "/path", .json = std::move(json), .body_limit = 64 * 1024 * 1024},
               [&](Result<HttpFetchResponse> response) {
                 text = response ? response->body : response.error().message();
               });
    EXPECT_TRUE(until([&] { return text.has_value(); }));
    return text.value_or("");
  }

  const TestCa ca, public_ca;
  TlsPeer seen;
};

TEST_F(TlsTest, request_and_response_are_passed_through_tls) {
  EXPECT_EQ(fetch(address(node_client())), "/path");
  EXPECT_EQ(seen.uri, "");
  std::string large(900'000, 'x');
  large.front() = large.back() = '"';
  EXPECT_EQ(fetch(address(node_client()), large), large);
}

TEST_F(TlsTest, a_new_connection_sends_its_first_request_without_waiting_for_an_acknowledgement) {
  StreamSocket socket;
  connect_to(loop, address(node_client()), std::chrono::seconds(5), [&](Result<StreamSocket> connected) {
    if (connected) socket = *std::move(connected);
  });
  ASSERT_TRUE(until([&] { return socket.fd() >= 0; }));
  int is_on = 0;
  socklen_t size = sizeof is_on;
  ASSERT_EQ(::getsockopt(socket.fd(), IPPROTO_TCP, TCP_NODELAY, &is_on, &size), 0);
  EXPECT_EQ(is_on, 1);
}

TEST_F(TlsTest, bulk_data_arrives_whole_whatever_the_sizes_of_reads_writes_and_buffers) {
  for (unsigned seed = 0; seed < 8; ++seed) {
    std::mt19937 random(seed);
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
    const int room = 4096 << seed;
    ::setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    StreamSocket writer = address(node_client()).tls->connect(UniqueFd(ends[0]));
    StreamSocket reader = make_server()->accept(UniqueFd(ends[1]));
    for (int step = 0; step < 10; ++step) (void)(writer.handshake() + reader.handshake());
    writer.expect_bulk();
    reader.expect_bulk();
    std::string sent(2'000'000, '\0'), received, buffer(400'000, '\0');
    for (char& byte : sent) byte = static_cast<char>(random());
    const auto any_size = [&] { return 1 + random() % (random() % 2 == 0 ? 20'000 : buffer.size()); };
    std::size_t written = 0, offered = 0;
    for (int step = 0; step < 100'000 && received.size() < sent.size(); ++step) {
      offered = std::max(offered, any_size());  // after EAGAIN, at least the same bytes again
      if (const auto count =
              written < sent.size() ? writer.write(std::string_view(sent).substr(written, offered)) : 0;
          count > 0) {
        written += static_cast<std::size_t>(count);
        offered = 0;
      }
      if (!reader.is_readable()) {
        ASSERT_GE(received.size(), written) << "what was reported as written must be readable, seed " << seed;
      } else if (const auto count = reader.read(std::span(buffer).first(any_size())); count > 0) {
        received.append(buffer, 0, static_cast<std::size_t>(count));
      }
    }
    EXPECT_TRUE(received == sent) << "seed " << seed;
  }
}

TEST_F(TlsTest, a_client_reads_the_refusal_after_it_has_sent_its_whole_body) {
  handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    exchange.respond({.status = 413, .body = request.oversized ? "too large" : "read"});
  };
  EXPECT_EQ(fetch(address(node_client()), std::string(32'000'000, 'x')), "too large");
}

TEST_F(TlsTest, a_client_is_identified_by_its_certificate) {
  const TlsCertificate own = ca.issue("URI:" + std::string(client_uri));
  TlsClient::Settings settings = node_client();
  settings.certificate = &own;
  EXPECT_EQ(fetch(address(settings)), "/path");
  EXPECT_EQ(seen.uri, client_uri);
  EXPECT_FALSE(seen.is_expired);
}

TEST_F(TlsTest, an_expired_client_certificate_is_marked) {
  const TlsCertificate own = ca.issue("URI:" + std::string(client_uri), {-7200, -3600});
  TlsClient::Settings settings = node_client();
  settings.certificate = &own;
  EXPECT_EQ(fetch(address(settings)), "/path");
  EXPECT_TRUE(seen.is_expired);
}

TEST_F(TlsTest, a_client_certificate_that_is_not_valid_yet_is_marked) {
  const TlsCertificate own = ca.issue("URI:" + std::string(client_uri), {3600, 7200});
  TlsClient::Settings settings = node_client();
  settings.certificate = &own;
  EXPECT_EQ(fetch(address(settings)), "/path");
  EXPECT_TRUE(seen.is_expired && seen.is_early);
}

TEST_F(TlsTest, when_the_dates_of_a_certificate_are_wrong_nothing_is_sent_without_tls) {
  server.require_tls(make_server({3600, 7200}));
  const std::string same_time = fetch(address(node_client()));
  EXPECT_TRUE(same_time.ends_with("TLS: certificate rejected: certificate is not yet valid")) << same_time;
  server.require_tls(make_server({-7200, -3600}));
  const std::string expired = fetch(address(node_client()));
  EXPECT_TRUE(expired.ends_with("TLS: certificate rejected: certificate has expired")) << expired;
  EXPECT_EQ(server.counters().rejected_tls, 2U) << "the two handshakes; other servers may not speak HTTP";
}

TEST_F(TlsTest, the_clock_of_a_node_is_part_of_the_error_on_request) {
  ManualClock other_clock;
  other_clock.advance(std::chrono::hours(48));
  Loop other_loop(other_clock, nullptr);
  Error error = unreachable(at.text(), "TLS: certificate rejected: certificate has expired");
  error.with("certificate", true);
  EXPECT_TRUE(is_date_error(error));
  std::string text;
  (void)add_clock_remark(other_loop, address(node_client()), std::move(error), [&](const Error& explained) {
    EXPECT_TRUE(is_date_error(explained));
    text = explained.message();
  });
  EXPECT_TRUE(until([&] {
    other_loop.poll();
    return !text.empty();
  }));
  EXPECT_NE(text.find("certificate has expired; its clock is 2 days behind that of this machine"), text.npos)
      << text;
}

TEST_F(TlsTest, a_client_certificate_of_another_ca_is_refused) {
  const TlsCertificate own = public_ca.issue("URI:" + std::string(client_uri));
  TlsClient::Settings settings = node_client();
  settings.certificate = &own;
  EXPECT_NE(fetch(address(settings)).find(": TLS: "), std::string::npos);
  EXPECT_EQ(handler.requests, 0);
}

TEST_F(TlsTest, other_server_names_get_the_public_certificate) {
  EXPECT_EQ(fetch(address({.server_name = "admin.example", .ca = public_ca.certificate()})), "/path");
  EXPECT_EQ(fetch(address({.server_name = "127.0.0.1", .ca = public_ca.certificate()})), "/path");
  EXPECT_NE(fetch(address({.server_name = "other.example", .ca = public_ca.certificate()}))
                .find("certificate rejected: hostname mismatch"),
            std::string::npos);
  EXPECT_NE(
      fetch(address({.server_name = "admin.example", .ca = ca.certificate()})).find("certificate rejected: "),
      std::string::npos);
}

TEST_F(TlsTest, a_ca_is_recognised_by_the_hash_of_its_key) {
  TlsClient::Settings settings{
      .server_name = "node.internal", .ca_key_hash = ca.key_hash(), .checks_name = false};
  EXPECT_EQ(fetch(address(settings)), "/path");
  settings.ca_key_hash = public_ca.key_hash();
  EXPECT_NE(fetch(address(settings)).find("certificate rejected"), std::string::npos);
}

TEST_F(TlsTest, the_client_decides_by_the_servers_identity) {
  ServerAddress server_address = address(node_client());
  server_address.check_server = [](const TlsPeer& peer) -> Result<void> {
    if (peer.uri == node_uri) return {};
    return fail(Errc::unauthenticated, "another node");
  };
  EXPECT_EQ(fetch(server_address), "/path");
  server_address.check_server = [](const TlsPeer&) -> Result<void> {
    return fail(Errc::unauthenticated, "another node");
  };
  EXPECT_EQ(fetch(server_address), "another node");
  EXPECT_EQ(handler.requests, 1);
}

TEST_F(TlsTest, a_request_without_tls_gets_one_response) {
  TestClient client(*this);
  client.get("/secret");
  const std::string response = client.read_to_end();
  EXPECT_TRUE(response.starts_with("HTTP/1.1 400 ")) << response;
  EXPECT_NE(response.find("tls_required"), std::string::npos);
  EXPECT_EQ(handler.requests, 0);
  EXPECT_EQ(server.counters().rejected_tls, 1U);
}

TEST_F(TlsTest, a_handshake_that_does_not_continue_is_closed) {
  TestClient client(*this);
  client.send("\x16\x03\x01");
  turn();
  pass(9);
  EXPECT_FALSE(client.ended());
  pass(2);
  EXPECT_TRUE(client.ended());
}

TEST_F(TlsTest, a_connection_serves_several_requests) {
  struct Listener final : HttpResponseListener {
    void on_response_head(const HttpResponseHead&) override {}
    void on_response_body(std::string_view piece) override { body += piece; }
    void on_response_end(Result<void> end) override {
      EXPECT_TRUE(end);
      ++ends;
    }
    std::string body;
    int ends = 0;
  } listener;
  HttpClientConnection client(loop, address(node_client()));
  for (int i = 1; i <= 3; ++i) {
    client.send({.target = "/" + std::to_string(i)}, listener);
    ASSERT_TRUE(until([&] { return listener.ends == i; }));
  }
  EXPECT_EQ(listener.body, "/1/2/3");
  EXPECT_EQ(server.counters().accepted, 1U);
}

TEST_F(TlsTest, an_upgraded_connection_keeps_its_tls) {
  std::optional<RawConnection> taken;
  handler.on = [&](const HttpRequest&, HttpExchange& exchange) {
    exchange.upgrade("Upgrade: x\r\nConnection: Upgrade\r\n",
                     [&](RawConnection connection) { taken.emplace(std::move(connection)); });
  };
  std::optional<HttpFetchResponse> response;
  http_fetch(loop, address(node_client()), {.target = "/", .upgrade = "x"},
             [&](Result<HttpFetchResponse> came) { response.emplace(*std::move(came)); });
  ASSERT_TRUE(until([&] { return taken && response; }));
  struct End final : ByteStreamListener {
    std::size_t on_bytes(std::string_view unread) override {
      received += unread;
      return unread.size();
    }
    void on_writable() override {}
    void on_closed(const std::string& why) override { closed = why; }
    std::string received, closed;
  } near_end, far_end;
  std::optional<ByteStream> a(std::in_place, loop, std::move(taken->socket), taken->read, near_end);
  ByteStream b(loop, std::move(response->socket), response->body, far_end);
  const std::string large(3'000'000, 'x');
  a->output() += large;
  a->flush_soon();
  b.output() += "small";
  b.flush_soon();
  EXPECT_TRUE(until([&] { return near_end.received == "small" && far_end.received == large; }));
  a.reset();
  EXPECT_TRUE(until([&] { return far_end.closed == "the connection was closed"; }));
}

TEST(TlsContext, unusable_certificates_are_an_error_that_names_the_part) {
  const TestCa ca, other;
  const TlsCertificate good = ca.issue("DNS:a"), other_key = ca.issue("DNS:a");
  const auto error = [](const std::string& chain, const Secret& key, const std::string& authority) {
    const TlsCertificate certificate{chain, key.clone()};
    const auto made =
        TlsServer::make({.internal_name = "a", .internal_certificate = certificate, .client_ca = authority});
    return made ? std::string() : made.error().message();
  };
  EXPECT_EQ(error(good.chain, good.private_key, ca.certificate()), "");
  EXPECT_NE(error("nothing", good.private_key, ca.certificate()).find("cannot read the certificate"),
            std::string::npos);
  EXPECT_NE(error(good.chain, Secret("nothing"), ca.certificate()).find("cannot read the private key"),
            std::string::npos);
  EXPECT_NE(error(good.chain, other_key.private_key, ca.certificate()).find("does not belong"),
            std::string::npos);
  EXPECT_NE(error(good.chain, good.private_key, "").find("CA's certificate"), std::string::npos);
}

}  // namespace
}  // namespace p2p::test
