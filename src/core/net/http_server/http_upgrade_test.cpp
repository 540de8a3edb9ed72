// Upgrades from HTTP to another protocol, at the server's and the client's end.
#include <optional>

#include "net/http_client/http_fetch.hpp"
#include "net/http_server/http_harness_test.hpp"

namespace p2p::test {
namespace {

constexpr std::string_view headers = "Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\nX-P2P-Proof: abc\r\n";

class HttpUpgradeTest : public testing::Test, protected HttpHarness {
 protected:
  HttpUpgradeTest() {
    handler.on = [this](const HttpRequest& request, HttpExchange& exchange) {
      if (request.path != "/peer") return exchange.respond({.body = "plain"});
      kept = &exchange;
      if (!later) upgrade();
    };
  }
  void upgrade() {
    std::exchange(kept, nullptr)->upgrade(headers, [this](RawConnection connection) {
      taken.emplace(std::move(connection));
    });
  }
  std::optional<HttpFetchResponse> fetch(std::string target) {
    std::optional<HttpFetchResponse> response;
    http_fetch(loop, at, {.target = std::move(target), .upgrade = "p2p-rpc/1"},
               [&](Result<HttpFetchResponse> came) {
                 EXPECT_TRUE(came) << came.error().message();
                 if (came) response.emplace(*std::move(came));
               });
    EXPECT_TRUE(until([&] { return response.has_value(); }));
    return response;
  }

  HttpExchange* kept = nullptr;
  bool later = false;
  std::optional<RawConnection> taken;
};

TEST_F(HttpUpgradeTest, the_connection_leaves_the_server_after_the_101) {
  TestClient client(*this);
  client.get("/peer");
  const std::string head = client.read_to("\r\n\r\n");
  EXPECT_TRUE(head.starts_with("HTTP/1.1 101 Switching Protocols\r\n")) << head;
  EXPECT_NE(head.find(headers), std::string::npos);
  ASSERT_TRUE(taken);
  EXPECT_EQ(taken->read, "");
  EXPECT_EQ(taken->client.text(), client.local().text());
  EXPECT_EQ(server.counters().connections, 0U);
  EXPECT_EQ(server.counters().running, 0U);
  ASSERT_EQ(::send(taken->socket.fd(), "frame", 5, MSG_NOSIGNAL), 5);
  client.read_to("frame");
  client.send("other");
  char bytes[16];
  EXPECT_TRUE(until([&] { return ::recv(taken->socket.fd(), bytes, sizeof bytes, MSG_DONTWAIT) == 5; }));
}

TEST_F(HttpUpgradeTest, can_happen_later_but_not_after_further_requests) {
  later = true;
  TestClient patient(*this), hasty(*this);
  patient.get("/peer");
  ASSERT_TRUE(until([&] { return kept != nullptr; }));
  upgrade();
  patient.read_to("101 Switching");
  ASSERT_TRUE(taken);
  taken.reset();
  hasty.get("/peer").get("/other");
  ASSERT_TRUE(until([&] { return kept != nullptr && handler.requests == 3; }));
  upgrade();
  EXPECT_TRUE(hasty.read_to_end().starts_with("HTTP/1.1 400 "));
  EXPECT_FALSE(taken);
}

TEST_F(HttpUpgradeTest, is_refused_for_http_1_0_and_after_a_disconnect) {
  TestClient old(*this);
  old.send("GET /peer HTTP/1.0\r\nHost: localhost\r\n\r\n");
  EXPECT_NE(old.read_to_end().find(" 400 "), std::string::npos);
  old.close();
  later = true;
  TestClient gone(*this);
  gone.get("/peer");
  ASSERT_TRUE(until([&] { return kept != nullptr; }));
  gone.close();
  ASSERT_TRUE(until([&] { return server.counters().connections == 0; }));
  upgrade();
  turn();
  EXPECT_FALSE(taken);
  EXPECT_EQ(server.counters().running, 0U);
}

TEST_F(HttpUpgradeTest, the_client_gets_the_socket_the_headers_and_data_already_received) {
  const auto response = fetch("/peer");
  ASSERT_TRUE(response);
  EXPECT_EQ(response->status, 101);
  EXPECT_NE(response->fields.find("x-p2p-proof: abc\r\n"), std::string::npos) << response->fields;
  ASSERT_TRUE(response->socket && taken);
  ASSERT_EQ(::send(response->socket.fd(), "frame", 5, MSG_NOSIGNAL), 5);
  char bytes[16];
  EXPECT_TRUE(until([&] { return ::recv(taken->socket.fd(), bytes, sizeof bytes, MSG_DONTWAIT) == 5; }));
  EXPECT_EQ(::recv(response->socket.fd(), bytes, sizeof bytes, 0), -1) << "it does not block";
  EXPECT_EQ(errno, EAGAIN);
}

TEST_F(HttpUpgradeTest, a_refused_upgrade_returns_a_response_without_a_socket) {
  const auto response = fetch("/other");
  ASSERT_TRUE(response);
  EXPECT_EQ(response->status, 200);
  EXPECT_EQ(response->body, "plain");
  EXPECT_FALSE(response->socket);
}

TEST(HttpUpgrade, a_connection_is_kept_only_with_tls_and_without_a_proxy) {
  const TlsPeer tls;
  const auto is_kept = [](const TlsPeer* peer, const std::vector<HttpField>& fields) {
    HttpRequest request;
    request.tls = peer;
    request.fields = fields;
    return !keep_connection_line(request).empty();
  };
  const HttpField keep{"X-P2P-Keep-Connection", "1"}, named{"Connection", "Upgrade, X-P2P-Keep-Connection"};
  EXPECT_TRUE(is_kept(&tls, {keep, named}));
  EXPECT_FALSE(is_kept(nullptr, {keep, named}));
  EXPECT_FALSE(is_kept(&tls, {keep, {"Connection", "upgrade"}}));
  EXPECT_FALSE(is_kept(&tls, {keep, named, {"X-Forwarded-Proto", "https"}}));
}

}  // namespace
}  // namespace p2p::test
