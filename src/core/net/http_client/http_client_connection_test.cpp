#include "net/http_client/http_client_connection.hpp"

#include <functional>

#include <gtest/gtest.h>

#include "net/http_server/http_harness_test.hpp"
#include "net/impl/listener.hpp"

namespace p2p {
namespace {

using namespace test;

/// Records the callbacks.
struct RecordedResponse final : HttpResponseListener {
  void on_response_head(const HttpResponseHead& head) override {
    status = head.status;
    path = head.field("x-p2p-path");
    type = head.field("content-type");
  }
  void on_response_body(std::string_view piece) override {
    body += piece;
    if (on_piece) on_piece();
  }
  void on_response_end(Result<void> result) override {
    ++ends;
    end = std::move(result);
    if (on_end) on_end();
  }
  [[nodiscard]] bool ended() const { return ends > 0; }

  int status = 0, ends = 0;
  std::string path, type, body;
  Result<void> end;
  std::function<void()> on_piece, on_end;
};

TEST(HttpClientConnection, sends_a_request_and_reports_head_body_and_end) {
  HttpHarness server;
  std::string seen;
  server.handler.on = [&](const HttpRequest& request, HttpExchange& exchange) {
    seen = std::string(request.method) + ' ' + std::string(request.target) + ' ' +
           std::string(request.header("x-mine")) + ' ' + std::string(request.body);
    exchange.respond({.status = 404, .headers = "X-P2P-Path: local\r\n", .body = "not here"});
  };
  HttpClientConnection session(server.loop, server.at);
  RecordedResponse response;
  session.send({.method = "POST", .target = "/rpc?a=1", .headers = "X-Mine: 7\r\n", .body = "{}"}, response);
  EXPECT_FALSE(response.ended()) << "never inside the call";
  ASSERT_TRUE(server.until([&] { return response.ended(); }));
  EXPECT_TRUE(response.end.has_value());
  EXPECT_EQ(seen, "POST /rpc?a=1 7 {}");
  EXPECT_EQ(response.status, 404);
  EXPECT_EQ(response.body, "not here");
  EXPECT_EQ(response.path, "local");
  EXPECT_EQ(response.type, "application/json");
}

TEST(HttpClientConnection, sends_the_next_request_on_the_same_connection) {
  HttpHarness server;
  HttpClientConnection session(server.loop, server.at);
  RecordedResponse first, second;
  first.on_end = [&] { session.send({.target = "/second"}, second); };
  session.send({.target = "/first"}, first);
  ASSERT_TRUE(server.until([&] { return second.ended(); }));
  EXPECT_EQ(first.body + ' ' + second.body, "/first /second");
  EXPECT_EQ(server.server.counters().accepted, 1U);
}

TEST(HttpClientConnection, can_connect_ahead_of_a_request_and_give_up_the_connection_afterwards) {
  HttpHarness server;
  HttpClientConnection session(server.loop, server.at);
  RecordedResponse first, second;
  first.on_end = [&] { session.send({.target = "/second"}, second); };
  session.send({.method = ""}, first);
  ASSERT_TRUE(server.until([&] { return second.ended(); }));
  EXPECT_TRUE(first.end.has_value());
  EXPECT_EQ(first.body + second.body, "/second");
  EXPECT_EQ(server.server.counters().accepted, 1U);
  EXPECT_GE(session.release().fd(), 0);
  EXPECT_LT(session.release().fd(), 0);
}

TEST(HttpClientConnection, reconnects_if_the_server_has_closed_the_connection) {
  HttpHarness server;
  HttpClientConnection session(server.loop, server.at);
  RecordedResponse first, second;
  session.send({.target = "/first"}, first);
  ASSERT_TRUE(server.until([&] { return first.ended(); }));
  server.server.close_all();
  server.turn();
  session.send({.target = "/second"}, second);
  ASSERT_TRUE(server.until([&] { return second.ended(); }));
  EXPECT_TRUE(second.end.has_value());
  EXPECT_EQ(second.body, "/second");
  EXPECT_EQ(server.server.counters().accepted, 2U);
}

TEST(HttpClientConnection, closes_the_connection_if_the_server_requests_it) {
  HttpHarness server;
  server.handler.on = [](const HttpRequest&, HttpExchange& exchange) {
    exchange.respond({.body = "x", .close = true});
  };
  HttpClientConnection session(server.loop, server.at);
  for (int i = 0; i < 2; ++i) {
    RecordedResponse response;
    session.send({}, response);
    ASSERT_TRUE(server.until([&] { return response.ended(); }));
    EXPECT_TRUE(response.end.has_value());
  }
  EXPECT_EQ(server.server.counters().accepted, 2U);
}

TEST(HttpClientConnection, close_ends_the_callbacks_and_the_connection) {
  struct Left final : HttpExchangeListener {
    void on_client_disconnected() override { ++count; }
    int count = 0;
  } left;
  HttpHarness server;
  HttpExchange* open = nullptr;
  server.handler.on = [&](const HttpRequest&, HttpExchange& exchange) {
    exchange.set_listener(&left);
    open = &exchange;
  };
  HttpClientConnection session(server.loop, server.at);
  RecordedResponse response;
  session.send({}, response);
  ASSERT_TRUE(server.until([&] { return open != nullptr; }));
  session.close();
  ASSERT_TRUE(server.until([&] { return left.count > 0; }));
  EXPECT_EQ(response.ends, 0);
  open->respond({.body = "too late"});
}

/// A server that sends `bytes` on each connection and closes.
class Blunt {
 public:
  Blunt(Loop& loop, std::string bytes)
      : response_(std::move(bytes)), listener_(loop, bound(), [this](UniqueFd fd, const Endpoint&) {
          (void)::send(fd.get(), response_.data(), response_.size(), MSG_NOSIGNAL);
          ::shutdown(fd.get(), SHUT_WR);
          kept_ = std::move(fd);
        }) {}
  Endpoint at;

 private:
  UniqueFd bound() {
    auto socket = bind_and_listen(*Endpoint::parse("127.0.0.1", 0));
    EXPECT_TRUE(socket.has_value());
    at = local_endpoint(socket->get());
    return std::move(*socket);
  }
  std::string response_;
  UniqueFd kept_;
  Listener listener_;
};

/// The result of a response with these bytes, as text.
std::string end_of(std::string bytes, RecordedResponse& response) {
  HttpHarness turner;
  Blunt server(turner.loop, std::move(bytes));
  HttpClientConnection session(turner.loop, server.at);
  session.send({}, response);
  EXPECT_TRUE(turner.until([&] { return response.ended(); }));
  EXPECT_EQ(response.ends, 1);
  return response.end ? "complete" : std::string(errc_name(response.end.error().code()));
}

std::string end_of(std::string bytes) {
  RecordedResponse response;
  return end_of(std::move(bytes), response);
}

TEST(HttpClientConnection, reads_chunks_and_bodies_that_end_with_the_connection) {
  RecordedResponse chunked, closed, interim;
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n",
                   chunked),
            "complete");
  EXPECT_EQ(chunked.body, "abcde");
  EXPECT_EQ(end_of("HTTP/1.0 200 OK\r\n\r\nto the end", closed), "complete");
  EXPECT_EQ(closed.body, "to the end");
  EXPECT_EQ(end_of("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n", interim), "complete");
  EXPECT_EQ(interim.status, 204);
}

TEST(HttpClientConnection, reports_a_truncated_or_invalid_response) {
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n"), "parse_error");
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nshort"), "parse_error");
  EXPECT_EQ(end_of("220 mail ready\r\n\r\n"), "parse_error");
  EXPECT_EQ(end_of("HTTP/1.1 200 OK\r\nX: " + std::string(20'000, 'x') + "\r\n\r\n"), "parse_error");
  EXPECT_EQ(end_of(""), "node_unreachable");
}

TEST(HttpClientConnection, says_why_a_server_cannot_be_reached) {
  HttpHarness turner;
  const auto bound = bind_and_listen(*Endpoint::parse("127.0.0.1", 0));
  const Endpoint free = local_endpoint(bound->get());
  ::close(bound->get());
  HttpClientConnection session(turner.loop, free);
  RecordedResponse response;
  session.send({}, response);
  ASSERT_TRUE(turner.until([&] { return response.ended(); }));
  ASSERT_FALSE(response.end.has_value());
  EXPECT_EQ(response.end.error().code(), Errc::node_unreachable);
  EXPECT_EQ(response.end.error().detail()["reason"].as_string(), "connection refused");
}

TEST(HttpClientConnection, can_be_closed_in_its_own_callback) {
  HttpHarness turner;
  Blunt server(turner.loop,
               "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n");
  HttpClientConnection session(turner.loop, server.at);
  RecordedResponse response;
  response.on_piece = [&] { session.close(); };
  session.send({}, response);
  ASSERT_TRUE(turner.until([&] { return !response.body.empty(); }));
  turner.turn();
  EXPECT_EQ(response.body, "abc");
  EXPECT_EQ(response.ends, 0);
}

}  // namespace
}  // namespace p2p
