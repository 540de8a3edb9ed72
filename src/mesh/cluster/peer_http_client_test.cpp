#include "cluster/peer_http_client.hpp"

#include <optional>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include "net/http_server/http_server.hpp"
#include "net/tls/tls_kit_test.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using Response = std::optional<Result<std::string>>;
using std::chrono::seconds;

/// Responds to /200, /404, ... with that status and the received token; never responds to /silence.
class Peer final : public HttpHandler {
 public:
  void on_request(const HttpRequest& request, HttpExchange& exchange) override {
    ++requests;
    if (!error_json.empty()) return exchange.respond({.status = 503, .body = error_json});
    if (request.path == "/silence") return kept.push_back(&exchange);
    if (request.path == "/peer") {
      const std::string fields =
          "Upgrade: p2p-rpc/1\r\nConnection: Upgrade\r\nX-P2P-Proof: " + proof + "\r\n";
      return exchange.upgrade(
          fields, [this](RawConnection connection) { links.push_back(connection.socket.release()); });
    }
    const int status = std::stoi(std::string(request.path.substr(1)));
    const std::string_view headers = status / 100 == 3 ? "Location: /200\r\n" : "";
    exchange.respond({.status = status, .headers = headers, .body = request.header("authorization")});
  }
  std::size_t body_limit(const HttpRequest&) override { return 1024; }
  std::string error_body(const Error&, std::string&) override { return {}; }

  int requests = 0;
  std::string error_json;  ///< with 503, when there is something
  std::vector<HttpExchange*> kept;
  std::string proof = "proof of web-1";
  std::vector<UniqueFd> links;
};

class PeerHttpClientTest : public testing::Test {
 protected:
  PeerHttpClientTest() {
    at_ = *server_.listen(*Endpoint::parse("127.0.0.1", 0));
    see({member("web-1"), member("db-1")});
  }
  ~PeerHttpClientTest() override {
    client_.stop();
    for (HttpExchange* exchange : peer_.kept) exchange->respond({});
    server_.close_all();
    turn();
  }

  ClusterMember member(const std::string& id, MemberStatus status = MemberStatus::alive,
                       const std::string& inst = "1-aaaa") {
    ClusterMember made;
    made.id = id;
    made.endpoint = at_;
    made.status = status;
    made.tags = {{"inst", inst}};
    return made;
  }
  void see(std::vector<ClusterMember> members) {
    client_.cluster_changed(std::make_shared<const ClusterView>(std::move(members)));
  }
  void turn() {
    for (int i = 0; i < 4; ++i) loop_.poll();
  }
  bool until(const std::function<bool()>& met) {
    const SystemClock clock;
    for (const Instant end = clock.now() + seconds(20); !met(); loop_.poll())
      if (clock.now() > end) return false;
    return true;
  }
  void send(Response& response, std::string node, std::string target, std::string purpose = "test") {
    client_.send({.node = std::move(node), .purpose = std::move(purpose), .target = std::move(target)},
                 [&response](Result<std::string> result) { response = std::move(result); });
    EXPECT_FALSE(response.has_value()) << "never inside the call";
  }
  Result<std::string> response_of(std::string node, std::string target) {
    Response response;
    send(response, std::move(node), std::move(target));
    EXPECT_TRUE(until([&] { return response.has_value(); }));
    return response ? *std::move(response) : fail(Errc::internal, "no answer");
  }
  /// "connected", or the error.
  std::string connect(std::string target) {
    std::optional<Result<PeerHttpClient::Connection>> result;
    client_.connect(
        {.node = "web-1", .purpose = "link", .target = std::move(target), .upgrade = "p2p-rpc/1"},
        [&result](Result<PeerHttpClient::Connection> connection) { result.emplace(std::move(connection)); });
    EXPECT_FALSE(result) << "never inside the call";
    EXPECT_TRUE(until([&] { return result.has_value(); }));
    if (!*result) return std::string(errc_name(result->error().code()));
    EXPECT_EQ((*result)->instance, "1-aaaa");
    EXPECT_TRUE((*result)->socket);
    return "connected";
  }
  Errc error_of(std::string node, std::string target) {
    const auto response = response_of(std::move(node), std::move(target));
    return response ? Errc::internal : response.error().code();
  }

  ManualClock clock_;
  Log log_{LogLevel::off};
  Loop loop_{clock_, nullptr};
  Peer peer_;
  HttpServer server_{loop_, peer_, log_, HttpLimits{}, ""};
  Endpoint at_;
  Result<std::string> token_ = std::string("abc.def.ghi");
  std::vector<std::string> signed_;
  PeerHttpClient client_{
      loop_,
      [this](const PeerHttpClient::UnsignedRequest& request) {
        signed_.push_back(fmt::format("{} {} {} {} {}", request.node, request.instance, request.method,
                                      request.target, request.body));
        return token_;
      },
      PeerReach::loopback,
      [](const std::string& node, std::string_view proof, std::string_view token) -> Result<void> {
        if (proof == "proof of " + node && token == "abc.def.ghi") return {};
        return fail(Errc::unauthenticated, "it is somebody else");
      }};
};

TEST_F(PeerHttpClientTest, sends_its_token_and_returns_the_body) {
  EXPECT_EQ(*response_of("web-1", "/200"), "Bearer abc.def.ghi");
  EXPECT_EQ(client_.pending_requests(), 0U);
}

TEST_F(PeerHttpClientTest, maps_http_statuses_to_errors_and_follows_no_redirect) {
  EXPECT_EQ(error_of("web-1", "/401"), Errc::unauthenticated);
  EXPECT_EQ(error_of("web-1", "/403"), Errc::forbidden);
  EXPECT_EQ(error_of("web-1", "/404"), Errc::not_found);
  EXPECT_EQ(error_of("web-1", "/409"), Errc::conflict);
  EXPECT_EQ(error_of("web-1", "/500"), Errc::unavailable);
  EXPECT_EQ(peer_.requests, 5);
  EXPECT_EQ(error_of("web-1", "/302"), Errc::unavailable);
  EXPECT_EQ(peer_.requests, 6) << "a redirect is no answer";
}

TEST_F(PeerHttpClientTest, sends_nothing_to_nodes_that_are_unknown_dead_or_left) {
  see({member("dead", MemberStatus::dead), member("left", MemberStatus::left)});
  EXPECT_EQ(error_of("nobody", "/200"), Errc::node_not_found);
  EXPECT_EQ(error_of("dead", "/200"), Errc::node_unreachable);
  EXPECT_EQ(error_of("left", "/200"), Errc::node_unreachable);
  EXPECT_EQ(peer_.requests, 0);
}

TEST_F(PeerHttpClientTest, sends_nothing_to_an_agent_without_http) {
  see({member("agent", MemberStatus::alive, "")});
  EXPECT_EQ(error_of("agent", "/200"), Errc::node_unreachable);
  EXPECT_EQ(peer_.requests, 0);
}

TEST_F(PeerHttpClientTest, each_request_is_signed_for_one_instance_of_the_node) {
  Response first, second;
  send(first, "web-1", "/200");
  client_.send({.node = "db-1", .purpose = "test", .target = "/200", .json = "{}"},
               [&second](Result<std::string> result) { second = std::move(result); });
  ASSERT_TRUE(until([&] { return first.has_value() && second.has_value(); }));
  EXPECT_EQ(signed_, (std::vector<std::string>{"web-1 1-aaaa GET /200 ", "db-1 1-aaaa POST /200 {}"}));
}

TEST_F(PeerHttpClientTest, a_node_on_loopback_sends_nothing_to_other_addresses) {
  ClusterMember far = member("far");
  far.endpoint = *Endpoint::parse("192.0.2.1", at_.port);
  see({far});
  EXPECT_EQ(error_of("far", "/200"), Errc::node_unreachable);
  EXPECT_TRUE(signed_.empty());
}

TEST_F(PeerHttpClientTest, without_a_token_nothing_is_sent) {
  token_ = fail(Errc::internal, "no key");
  EXPECT_EQ(error_of("web-1", "/200"), Errc::internal);
  EXPECT_EQ(peer_.requests, 0);
}

TEST_F(PeerHttpClientTest, a_node_that_does_not_respond_times_out_after_five_seconds) {
  Response response;
  send(response, "web-1", "/silence");
  ASSERT_TRUE(until([&] { return peer_.requests == 1; }));
  clock_.advance(std::chrono::milliseconds(4999));
  turn();
  EXPECT_FALSE(response.has_value());
  clock_.advance(std::chrono::milliseconds(1));
  ASSERT_TRUE(until([&] { return response.has_value(); }));
  EXPECT_EQ(response->error().code(), Errc::timeout);
}

TEST_F(PeerHttpClientTest, one_request_per_node_and_purpose_and_sixteen_per_purpose) {
  std::vector<ClusterMember> members;
  for (int i = 0; i < 17; ++i) members.push_back(member("n" + std::to_string(i)));
  see(std::move(members));
  std::vector<Response> responses(18);
  send(responses[0], "n0", "/silence", "drain");
  send(responses[1], "n0", "/200", "drain");
  ASSERT_TRUE(until([&] { return responses[1].has_value(); }));
  EXPECT_EQ(responses[1]->error().code(), Errc::overloaded);
  for (std::size_t i = 2; i < 17; ++i) send(responses[i], "n" + std::to_string(i), "/silence", "drain");
  EXPECT_EQ(client_.pending_requests(), PeerHttpClient::max_per_purpose);
  send(responses[17], "n1", "/200", "drain");
  ASSERT_TRUE(until([&] { return responses[17].has_value(); }));
  EXPECT_EQ(responses[17]->error().code(), Errc::overloaded);
  Response resume;
  send(resume, "n0", "/200", "resume");
  ASSERT_TRUE(until([&] { return resume.has_value(); }));
  EXPECT_TRUE(resume->has_value()) << "waiting drains do not block others";
}

TEST_F(PeerHttpClientTest, returns_the_reason_given_by_the_other_node) {
  peer_.error_json = R"({"code":"audit_unavailable","detail":"nothing is done","hint":"df -h","pid":7})";
  const auto kept = response_of("web-1", "/x");
  EXPECT_EQ(kept.error().code(), Errc::audit_unavailable);
  EXPECT_EQ(kept.error().message(), "web-1: nothing is done");
  EXPECT_EQ(kept.error().detail()["hint"], Value("df -h"));
  EXPECT_TRUE(kept.error().detail()["pid"].is_null());
}

TEST_F(PeerHttpClientTest, a_long_cause_with_output_is_shortened_and_says_so) {
  peer_.error_json =
      R"({"code":"unavailable","detail":"check failed )" + std::string(501, 'x') + R"(\noutput"})";
  EXPECT_TRUE(
      response_of("web-1", "/x").error().message().ends_with("check failed; see that node's log for more"));
}

TEST_F(PeerHttpClientTest, an_invalid_reason_is_replaced_by_the_status) {
  for (const std::string& error_json :
       {std::string("no"), std::string("[]"), std::string(R"({"code":"ok","detail":"x"})"),
        std::string(R"({"code":"forbidden","detail":"of another status"})"),
        std::string(R"({"code":"unavailable","detail":"\u001b[2J"})"),
        std::string(R"({"code":"unavailable"})"),
        R"({"code":"unavailable","detail":")" + std::string(501, 'x') + "\"}"}) {
    peer_.error_json = error_json;
    const auto kept = response_of("web-1", "/x");
    EXPECT_EQ(kept.error().code(), Errc::unavailable) << error_json;
    EXPECT_EQ(kept.error().message(), "web-1 responded with status 503") << error_json;
  }
  peer_.error_json = R"({"code":"overloaded","detail":"much to do"})";
  EXPECT_EQ(error_of("web-1", "/x"), Errc::unavailable);
}

TEST_F(PeerHttpClientTest, requests_that_a_change_of_address_has_cut_off_end_at_once) {
  Response moved, stays;
  send(moved, "web-1", "/silence");
  send(stays, "db-1", "/silence");
  ASSERT_TRUE(until([&] { return peer_.requests == 2; }));
  ClusterMember elsewhere = member("web-1");
  elsewhere.endpoint = *Endpoint::parse("127.0.0.9", 8001);
  see({elsewhere, member("db-1")});
  ASSERT_TRUE(until([&] { return moved.has_value(); }));
  EXPECT_EQ(moved->error().code(), Errc::node_unreachable);
  EXPECT_FALSE(stays);
  client_.own_address_changed();
  ASSERT_TRUE(until([&] { return stays.has_value(); }));
  EXPECT_EQ(stays->error().code(), Errc::node_unreachable);
}

TEST_F(PeerHttpClientTest, a_request_ends_when_its_node_dies_or_restarts) {
  Response dies, restarted, stays;
  see({member("a"), member("b"), member("c")});
  send(dies, "a", "/silence");
  send(restarted, "b", "/silence");
  send(stays, "c", "/silence");
  ASSERT_TRUE(until([&] { return peer_.requests == 3; }));
  see({member("a", MemberStatus::dead), member("b", MemberStatus::alive, "2-bbbb"),
       member("c", MemberStatus::suspected)});
  ASSERT_TRUE(until([&] { return dies.has_value() && restarted.has_value(); }));
  EXPECT_EQ(dies->error().code(), Errc::node_unreachable);
  EXPECT_EQ(restarted->error().code(), Errc::node_unreachable);
  EXPECT_EQ(client_.pending_requests(), 1U) << "most suspects live";
  EXPECT_FALSE(stays.has_value());
}

TEST_F(PeerHttpClientTest, when_the_dates_of_a_certificate_are_wrong_the_error_compares_the_clocks) {
  const test::TestCa ca;
  const TlsCertificate expired = ca.issue("URI:p2p://c/worker/web-1", {-7200, -3600});
  server_.require_tls(*TlsServer::make(
      {.internal_name = "node", .internal_certificate = expired, .client_ca = ca.certificate()}));
  const TlsClientPtr tls =
      *TlsClient::make({.server_name = "node", .ca = ca.certificate(), .checks_name = false});
  ManualClock other_clock;
  other_clock.advance(std::chrono::hours(48));
  Loop other_loop(other_clock, nullptr);
  PeerHttpClient client(other_loop, {}, PeerReach::everywhere, {},
                        [&tls](const ClusterMember& node) { return ServerAddress(node.endpoint, tls); });
  client.cluster_changed(std::make_shared<const ClusterView>(std::vector{member("web-1")}));
  Response response;
  client.send({.node = "web-1", .purpose = "test", .target = "/200"},
              [&response](Result<std::string> result) { response = std::move(result); });
  EXPECT_TRUE(until([&] {
    other_loop.poll();
    return response.has_value();
  }));
  ASSERT_FALSE(*response);
  const std::string text = response->error().message();
  EXPECT_NE(text.find("certificate has expired; its clock is 2 days behind"), text.npos) << text;
  EXPECT_EQ(client.pending_requests(), 0U);
}

TEST_F(PeerHttpClientTest, after_its_stop_no_callback_runs) {
  Response refused, open;
  send(open, "web-1", "/silence");
  send(refused, "nobody", "/200");
  client_.stop();
  turn();
  EXPECT_FALSE(refused.has_value());
  EXPECT_FALSE(open.has_value());
  EXPECT_EQ(client_.pending_requests(), 0U);
  Response late, unknown;
  send(late, "web-1", "/200");
  send(unknown, "nobody", "/200");
  EXPECT_EQ(client_.pending_requests(), 0U);
  turn();
  EXPECT_FALSE(late.has_value());
  EXPECT_FALSE(unknown.has_value()) << "not even refused";
}

TEST_F(PeerHttpClientTest, connects_to_a_node_that_proves_its_identity) {
  EXPECT_EQ(connect("/peer"), "connected");
  EXPECT_EQ(client_.pending_requests(), 0U);
}

TEST_F(PeerHttpClientTest, disconnects_from_a_server_that_cannot_prove_its_identity) {
  peer_.proof = "proof of db-1";
  EXPECT_EQ(connect("/peer"), "unauthenticated");
  ASSERT_EQ(peer_.links.size(), 1U);
  char byte = 0;
  EXPECT_TRUE(until([&] { return ::recv(peer_.links[0].get(), &byte, 1, MSG_DONTWAIT) == 0; }))
      << "still open";
}

TEST_F(PeerHttpClientTest, a_refused_upgrade_is_an_error) {
  EXPECT_EQ(connect("/200"), "unavailable");
  EXPECT_EQ(connect("/403"), "forbidden");
}

class KeptConnectionsTest : public PeerHttpClientTest {
 protected:
  KeptConnectionsTest() {
    const TlsCertificate certificate = ca_.issue("URI:p2p://c/worker/web-1");
    server_.require_tls(*TlsServer::make(
        {.internal_name = "node", .internal_certificate = certificate, .client_ca = ca_.certificate()}));
    see_instance("1-aaaa");
  }

  [[nodiscard]] TlsClientPtr new_tls() const {
    return *TlsClient::make({.server_name = "node", .ca = ca_.certificate(), .checks_name = false});
  }
  void see_instance(const std::string& instance) {
    keeping_.cluster_changed(
        std::make_shared<const ClusterView>(std::vector{member("web-1", MemberStatus::alive, instance)}));
  }
  /// How many connections the request opened, or -1 if it failed.
  int connections_for(std::string target = "/200") {
    const std::uint64_t before = server_.counters().accepted;
    Response response;
    keeping_.send({.node = "web-1", .purpose = "test", .target = std::move(target), .keeps_connection = true},
                  [&response](Result<std::string> result) { response = std::move(result); });
    EXPECT_TRUE(until([&] { return response.has_value(); }));
    return response && *response ? static_cast<int>(server_.counters().accepted - before) : -1;
  }

  test::TestCa ca_;
  TlsClientPtr tls_ = new_tls();
  Result<void> verdict_;
  PeerHttpClient keeping_{loop_, {}, PeerReach::everywhere, {}, [this](const ClusterMember& node) {
                            ServerAddress address(node.endpoint, tls_);
                            address.check_server = [this](const TlsPeer&) { return verdict_; };
                            return address;
                          }};
};

TEST_F(KeptConnectionsTest, a_connection_is_used_again_until_it_has_been_idle_too_long) {
  EXPECT_EQ(connections_for(), 1);
  EXPECT_EQ(connections_for(), 0);
  EXPECT_EQ(connections_for(), 0);
  clock_.advance(KeptConnections::idle_limit + seconds(1));
  EXPECT_TRUE(until([&] { return server_.counters().connections == 0; }));
  EXPECT_EQ(connections_for(), 1);
}

TEST_F(KeptConnectionsTest, a_request_succeeds_after_the_other_node_has_closed_the_connection) {
  EXPECT_EQ(connections_for(), 1);
  HttpLimits limits;
  limits.idle_timeout = seconds(1);
  server_.set_limits(limits);
  EXPECT_EQ(connections_for(), 0);
  clock_.advance(seconds(10));
  EXPECT_TRUE(until([&] { return server_.counters().connections == 0; }));
  EXPECT_EQ(connections_for(), 1);
  EXPECT_EQ(peer_.requests, 3);
}

TEST_F(KeptConnectionsTest, a_restart_a_new_certificate_and_a_refusal_each_need_a_new_connection) {
  EXPECT_EQ(connections_for(), 1);
  see_instance("2-bbbb");
  EXPECT_EQ(connections_for(), 1);
  tls_ = new_tls();
  EXPECT_EQ(connections_for(), 1);
  EXPECT_EQ(connections_for("/403"), -1);
  EXPECT_EQ(connections_for(), 1);
}

TEST_F(KeptConnectionsTest, a_node_that_is_no_longer_accepted_gets_no_request) {
  EXPECT_EQ(connections_for(), 1);
  verdict_ = fail(Errc::unauthenticated, "it was removed");
  EXPECT_EQ(connections_for(), -1);
  EXPECT_EQ(peer_.requests, 1);
}

}  // namespace
}  // namespace p2p
