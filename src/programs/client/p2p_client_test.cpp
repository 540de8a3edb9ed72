#include "client/p2p_client.hpp"

#include "client/client_harness_test.hpp"
#include "client/response_error.hpp"
#include "net/tls/tls_kit_test.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;
using test::ClientHarness;

/// An error response of a node with this status.
auto problem(int status, std::string body) {
  return [status, body](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.status = status, .content_type = "application/problem+json", .body = body});
  };
}

struct Left final : HttpExchangeListener {
  void on_client_disconnected() override { left = true; }
  bool left = false;
};

TEST(P2PClient, requests_a_token_once_from_a_loopback_node) {
  ClientHarness node;
  const auto client = node.client();
  EXPECT_EQ(client->get("/a").value()["ok"], Value(true));
  EXPECT_EQ(node.authorization, "Bearer abc");
  EXPECT_TRUE(client->get("/b"));
  EXPECT_EQ(node.seen, (std::vector<std::string>{"POST /auth/token", "GET /a", "GET /b"}));
  EXPECT_EQ(node.server.counters().accepted, 1U) << "one connection for all";
}

TEST(P2PClient, requests_no_token_for_open_routes_or_if_one_was_given) {
  ClientHarness node;
  EXPECT_TRUE(node.client()->get("/health", true));
  EXPECT_EQ(node.authorization, "");
  P2PClient::Settings settings;
  settings.token = Secret("mine");
  EXPECT_TRUE(node.client(std::move(settings))->get("/a"));
  EXPECT_EQ(node.authorization, "Bearer mine");
  EXPECT_EQ(node.seen, (std::vector<std::string>{"GET /health", "GET /a"}));
}

P2PClient::Settings with_credential(std::vector<std::string>& issued) {
  P2PClient::Settings settings;
  settings.subject = "eve";
  settings.make_credential = [](const std::string& server) -> Result<Secret> {
    return Secret("signed-for-" + (server.empty() ? std::string("nobody") : server));
  };
  settings.on_token = [&issued](const Value& token, const std::string&) {
    issued.push_back(token["access_token"].as_string());
  };
  return settings;
}

TEST(P2PClient, exchanges_a_credential_for_a_token) {
  ClientHarness node;
  node.tokens = false;
  std::vector<std::string> credentials, issued;
  node.handler = [&](const HttpRequest& request, HttpExchange& exchange) {
    credentials.emplace_back(request.header("authorization"));
    exchange.respond({.body = request.path == "/auth/token" ? R"({"access_token":"t1"})" : "{}"});
  };
  const auto client = node.client(with_credential(issued));
  EXPECT_TRUE(client->get("/a"));
  EXPECT_TRUE(client->get("/b"));
  EXPECT_EQ(credentials,
            (std::vector<std::string>{"", "Bearer signed-for-nobody", "Bearer t1", "Bearer t1"}));
  EXPECT_EQ(node.seen.front(), "GET /livez") << "the server must be known before anything is signed";
  EXPECT_EQ(issued, std::vector<std::string>{"t1"});
}

TEST(P2PClient, names_the_clocks_when_a_valid_token_is_refused) {
  const auto refusal = [](const std::string& why, const std::string& date) {
    const ClientResponse response{.status = 401,
                                  .fields = "date: " + date + "\r\n",
                                  .body = R"({"code":"unauthenticated","detail":")" + why + "\"}",
                                  .received = WallTime(std::chrono::seconds(784111777))};
    const auto parsed = parse_response(response, "web2:8001");
    return parsed ? "" : parsed.error().message();
  };
  const std::string same = "Sun, 06 Nov 1994 08:49:30 GMT", later = "Sun, 06 Nov 1994 10:49:37 GMT",
                    earlier = "Sun, 06 Nov 1994 08:39:37 GMT";
  EXPECT_EQ(refusal("expired 3600 s ago", later),
            "web2:8001 refused the token: its clock is 2 h ahead of that of this machine");
  EXPECT_EQ(refusal("not valid yet", earlier),
            "web2:8001 refused the token: its clock is 10 min behind that of this machine");
  EXPECT_EQ(refusal("expired 3600 s ago", same), "expired 3600 s ago");
  EXPECT_EQ(refusal("revoked", later), "revoked");
}

TEST(P2PClient, learns_other_nodes_with_each_new_token) {
  ClientHarness node;
  std::vector<std::string> issued;
  std::vector<Value> nodes;
  P2PClient::Settings settings = with_credential(issued);
  settings.on_nodes = [&](const Value& document) { nodes.push_back(document); };
  const auto client = node.client(std::move(settings));
  EXPECT_TRUE(client->get("/a"));
  EXPECT_TRUE(client->get("/b"));
  EXPECT_EQ(nodes.size(), 1U);
  EXPECT_EQ(node.seen, (std::vector<std::string>{"GET /livez", "POST /auth/token",
                                                 "GET /cluster/nodes?status=alive", "GET /a", "GET /b"}));
}

TEST(P2PClient, replaces_an_expired_token_once) {
  ClientHarness node;
  node.tokens = false;
  std::vector<std::string> issued;
  bool accepts_new = true;
  node.handler = [&](const HttpRequest& request, HttpExchange& exchange) {
    if (request.path == "/auth/token") return exchange.respond({.body = R"({"access_token":"new"})"});
    if (request.header("authorization") == "Bearer new" && accepts_new)
      return exchange.respond({.body = "{}"});
    problem(401, R"({"code":"unauthenticated","detail":"expired 9 s ago"})")(request, exchange);
  };
  P2PClient::Settings settings = with_credential(issued);
  settings.token = Secret("old");
  const auto client = node.client(std::move(settings));
  EXPECT_TRUE(client->get("/a"));
  EXPECT_EQ(node.seen, (std::vector<std::string>{"GET /a", "POST /auth/token", "GET /a"}));
  accepts_new = false;
  node.seen.clear();
  EXPECT_EQ(client->get("/a").error().message(), "expired 9 s ago");
  EXPECT_EQ(node.seen, (std::vector<std::string>{"GET /a", "POST /auth/token", "GET /a"}));
}

/// A worker that leaves everything to the coordinator at `address`.
auto referral(const std::string& address) {
  return problem(503, R"({"code":"unavailable","detail":"only the coordinator can do this","coordinator":")" +
                          address + "\"}");
}

TEST(P2PClient, repeats_a_request_at_the_coordinator_that_the_node_names) {
  ClientHarness worker, coordinator;
  Loop& loop = worker.loop;
  std::vector<std::string> connected;
  HttpServer second(loop, coordinator, coordinator.log, {}, "X-P2P-Api: 1\r\n");  // on the client's loop
  const std::string address = second.listen(*Endpoint::parse("127.0.0.1", 0)).value().text();
  worker.handler = referral(address);
  P2PClient::Settings settings;
  settings.connect_to_coordinator = [&](const std::string& at) {
    connected.push_back(at);
    return P2PClient::make(loop, {.address = at});
  };
  const auto client = worker.client(std::move(settings));
  EXPECT_EQ(client->post("/admin/users", Value{{"name", "eve"}}).value()["ok"], Value(true));
  EXPECT_EQ(coordinator.body, R"({"name":"eve"})");
  EXPECT_TRUE(client->get("/admin/users"));
  EXPECT_EQ(connected, std::vector<std::string>{address}) << "one connection for all";
  coordinator.handler = referral(address);
  EXPECT_EQ(client->get("/admin/users").error().code(), Errc::unavailable) << "it does not go in circles";
  second.close_all();
  for (int i = 0; i < 4; ++i) loop.poll();
}

TEST(P2PClient, a_node_gets_no_token_of_the_coordinator_that_it_names) {
  ClientHarness worker, coordinator;
  worker.tokens = false;
  worker.handler = referral(coordinator.at.text());
  std::vector<std::string> issued;
  P2PClient::Settings settings = with_credential(issued);
  settings.connect_to_coordinator = [](const std::string&) -> Result<std::unique_ptr<P2PClient>> {
    ADD_FAILURE() << "a token is requested from the node that gets it";
    return fail(Errc::internal, "");
  };
  EXPECT_EQ(worker.client(std::move(settings))->get("/a").error().code(), Errc::unavailable);
  EXPECT_EQ(worker.seen, (std::vector<std::string>{"GET /livez", "POST /auth/token"}));
}

TEST(P2PClient, a_token_is_not_sent_to_another_node_that_has_the_address_now) {
  ClientHarness node;
  const test::TestCa ca;
  const TlsCertificate own = ca.issue("URI:p2p://c/worker/two");
  node.server.require_tls(*TlsServer::make(
      {.internal_name = "node", .internal_certificate = own, .client_ca = ca.certificate()}));
  std::vector<std::string> sent, issued;
  node.tokens = false;
  node.handler = [&](const HttpRequest& request, HttpExchange& exchange) {
    sent.emplace_back(request.header("authorization"));
    exchange.respond({.body = request.path == "/auth/token" ? R"({"access_token":"new"})" : "{}"});
  };
  for (const bool is_open : {false, true}) {
    sent.clear();
    P2PClient::Settings settings = with_credential(issued);
    settings.tls = *TlsClient::make({.server_name = "node", .ca = ca.certificate(), .checks_name = false});
    settings.token = Secret("of-the-coordinator");
    settings.token_issuer = "p2p://c/coordinator/one";
    const auto client = node.client(std::move(settings));
    const auto document = client->get("/a", is_open);
    EXPECT_TRUE(document) << document.error().message();
    EXPECT_TRUE(client->get("/b"));
    const std::string signature = "Bearer signed-for-p2p://c/worker/two";
    EXPECT_EQ(sent, is_open ? (std::vector<std::string>{"", signature, "Bearer new"})
                            : (std::vector<std::string>{signature, "Bearer new", "Bearer new"}));
  }
}

TEST(P2PClient, without_tls_other_machines_get_no_token) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  P2PClient::Settings settings{.address = "192.0.2.1:8001", .token = Secret("mine")};
  const auto refused = (*P2PClient::make(loop, std::move(settings)))->authorization();  // connects to nothing
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::tls_required);
  EXPECT_TRUE(refused.error().detail()["hint"].as_string().contains("p2p_admin login 192.0.2.1:8001"));
}

TEST(P2PClient, without_a_way_to_the_coordinator_its_address_is_part_of_the_error) {
  ClientHarness worker;
  worker.handler = referral("10.0.0.5:8001");
  const auto refused = worker.client()->get("/admin/users");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().detail()["coordinator"], Value("10.0.0.5:8001"));
}

TEST(P2PClient, returns_the_error_of_the_response) {
  ClientHarness node;
  node.handler = problem(404, R"({"type":"/errors/node_not_found","title":"Node not found","status":404,
      "detail":"no node web-9","code":"node_not_found","rpc_code":-32003,"trace_id":"ab","hint":"did you mean web-1?"})");
  const auto document = node.client()->get("/cluster/nodes/web-9");
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::node_not_found);
  EXPECT_EQ(document.error().message(), "no node web-9");
  EXPECT_EQ(document.error().detail(), (Value{{"trace_id", "ab"}, {"hint", "did you mean web-1?"}}));
}

TEST(P2PClient, a_refused_token_request_is_the_error_of_the_call) {
  ClientHarness node;
  node.tokens = false;
  node.handler = problem(401, R"({"detail":"another user's socket","code":"unauthenticated"})");
  const auto document = node.client()->get("/a");
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::unauthenticated);
  EXPECT_EQ(node.seen, std::vector<std::string>{"POST /auth/token"});
}

TEST(P2PClient, an_unknown_error_code_is_mapped_by_its_http_status) {
  ClientHarness node;
  node.handler = problem(403, R"({"detail":"no","code":"moon_phase"})");
  EXPECT_EQ(node.client()->get("/a").error().code(), Errc::forbidden);
}

TEST(P2PClient, reports_that_another_program_listens_on_the_port) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.status = 404, .content_type = "text/html", .body = "<html>"});
  };
  const auto document = node.client()->get("/health", true);
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::node_unreachable);
  EXPECT_EQ(document.error().message(), node.at.text() + " is not a p2p_admin node");
  EXPECT_EQ(document.error().detail()["cause"].as_string(), "it responded with status 404 and text/html");
}

TEST(P2PClient, reports_why_the_connection_failed) {
  Endpoint gone;
  {
    const ClientHarness node;
    gone = node.at;
  }
  const SystemClock clock;
  Loop loop(clock, nullptr);
  const auto client = P2PClient::make(loop, {.address = gone.text(), .unreachable_hint = "start it"});
  const auto document = (*client)->get("/a");
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::node_unreachable);
  EXPECT_EQ(document.error().message(), gone.text() + " does not respond");
  EXPECT_EQ(document.error().detail()["cause"].as_string(), "connection refused");
  EXPECT_EQ(document.error().detail()["hint"].as_string(), "start it");
}

TEST(P2PClient, closes_the_connection_at_its_deadline) {
  ClientHarness node;
  Left left;
  HttpExchange* open = nullptr;
  node.handler = [&](const HttpRequest&, HttpExchange& exchange) {
    exchange.set_listener(&left);
    open = &exchange;
  };
  const auto client = node.client({.timeout = milliseconds(30)});
  const auto document = client->get("/slow", true);
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::timeout);
  EXPECT_EQ(document.error().message(), node.at.text() + " did not respond within 30 ms");
  for (int i = 0; i < 1000 && !left.left; ++i) node.loop.poll();
  EXPECT_TRUE(left.left);
  open->respond({});
}

TEST(P2PClient, cancelling_ends_current_and_later_requests) {
  ClientHarness node;
  Left left;
  HttpExchange* open = nullptr;
  const auto client = node.client();
  node.handler = [&](const HttpRequest&, HttpExchange& exchange) {
    exchange.set_listener(&left);
    open = &exchange;
    node.loop.post([&] { client->cancel(); });
  };
  const auto document = client->get("/slow", true);
  ASSERT_FALSE(document);
  EXPECT_EQ(document.error().code(), Errc::cancelled);
  EXPECT_EQ(document.error().detail()["interrupted"], Value(true));
  for (int i = 0; i < 1000 && !left.left; ++i) node.loop.poll();
  EXPECT_TRUE(left.left);
  EXPECT_EQ(client->get("/next", true).error().code(), Errc::cancelled);
  EXPECT_FALSE(client->wait(milliseconds(60'000)));
  EXPECT_EQ(node.seen, std::vector<std::string>{"GET /slow"});
  open->respond({});
}

TEST(P2PClient, a_wait_ends_by_itself_or_when_it_is_cancelled) {
  ClientHarness node;
  const auto client = node.client();
  EXPECT_TRUE(client->wait(milliseconds(1)));
  node.loop.post([&] { client->cancel(); });
  EXPECT_FALSE(client->wait(milliseconds(60'000)));
}

TEST(P2PClient, splits_a_stream_into_lines_whatever_the_packets) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond(
        {.content_type = "application/x-ndjson", .body = "{\"a\":1}\n\n{\"b\":2}\n{\"last\":3}"});
  };
  std::vector<std::string> lines;
  const auto response =
      node.client()->stream({.target = "/logs"}, "application/x-ndjson", [&](std::string_view line) {
        lines.emplace_back(line);
        return true;
      });
  ASSERT_TRUE(response);
  EXPECT_EQ(lines, (std::vector<std::string>{R"({"a":1})", R"({"b":2})", R"({"last":3})"}));
}

TEST(P2PClient, closes_a_stream_when_the_callback_returns_false) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.content_type = "application/x-ndjson", .body = "1\n2\n3\n"});
  };
  int count = 0;
  EXPECT_TRUE(node.client()->stream({.target = "/logs"}, "application/x-ndjson",
                                    [&](std::string_view) { return ++count < 2; }));
  EXPECT_EQ(count, 2);
}

TEST(P2PClient, a_stream_with_another_content_type_is_refused) {
  ClientHarness node;
  node.handler = problem(403, R"({"code":"forbidden","detail":"no"})");
  const auto response =
      node.client()->stream({.target = "/logs"}, "application/x-ndjson", [](std::string_view) {
        ADD_FAILURE() << "was taken";
        return true;
      });
  ASSERT_TRUE(response);
  EXPECT_EQ(response->status, 403);
  EXPECT_EQ(response->body, R"({"code":"forbidden","detail":"no"})");
}

TEST(P2PClient, limits_the_size_of_a_response) {
  ClientHarness node;
  node.handler = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.content_type = "application/x-ndjson", .body = std::string(2000, 'x')});
  };
  EXPECT_EQ(node.client({.response_limit = 1000})->get("/a", true).error().code(), Errc::too_large);
  EXPECT_EQ(node.client({.line_limit = 1000})
                ->stream({.target = "/a"}, "application/x-ndjson", [](std::string_view) { return true; })
                .error()
                .code(),
            Errc::too_large);
}

TEST(P2PClient, refuses_an_invalid_address) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  EXPECT_EQ(P2PClient::make(loop, {.address = "ftp://127.0.0.1"}).error().code(), Errc::invalid_params);
  EXPECT_EQ((*P2PClient::make(loop, {.address = "localhost"}))->server().text(), "127.0.0.1:8001");
}

}  // namespace
}  // namespace p2p
