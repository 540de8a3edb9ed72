#include "net/http_client/http_fetch.hpp"

#include <functional>
#include <optional>
#include <type_traits>

#include <gtest/gtest.h>

#include "net/http_client/http_client_connection.hpp"
#include "net/impl/listener.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;

// Two types of the same name would violate the one-definition rule without a message from the linker.
static_assert(!std::is_same_v<HttpFetchRequest, HttpClientRequest>);

/// Fetches from a server that sends `response` on each connection and closes; empty: a server that stays silent.
class HttpFetchTest : public testing::Test {
 protected:
  void serve(std::string response) {
    auto socket = bind_and_listen(*Endpoint::parse("127.0.0.1", 0));
    ASSERT_TRUE(socket.has_value());
    at_ = local_endpoint(socket->get());
    listener_.emplace(loop_, std::move(*socket), [this, response](UniqueFd fd, const Endpoint&) {
      client_ = std::move(fd);
      if (response.empty()) return;
      watch_.emplace(loop_, client_.get(), [this, response] {
        char request[1024];
        const auto size = ::recv(client_.get(), request, sizeof request, MSG_DONTWAIT);
        if (size <= 0) return watch_.reset();
        request_.assign(request, static_cast<std::size_t>(size));
        send_all(response);
        ::shutdown(client_.get(), SHUT_WR);
      });
    });
  }

  Result<HttpFetchResponse> get(const Endpoint& server, milliseconds timeout = std::chrono::seconds(5)) {
    std::optional<Result<HttpFetchResponse>> result;
    HttpFetchRequest options{
        .target = "/path?x=1", .bearer = bearer_, .json = json_, .body_limit = limit_, .timeout = timeout};
    fetch_ = http_fetch(loop_, server, std::move(options), [&](Result<HttpFetchResponse> response) {
      result = std::move(response);
      loop_.stop();
    });
    EXPECT_FALSE(result.has_value()) << "never inside the call";
    loop_.run();
    return std::move(*result);
  }

  void send_all(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto count = ::send(client_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
      if (count < 0 && errno != EAGAIN) return;
      if (count < 0) loop_.poll();
    }
  }

  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  std::optional<Listener> listener_;
  UniqueFd client_;
  std::optional<FdWatch> watch_;
  std::string request_, bearer_, json_;
  std::size_t limit_ = 1024 * 1024;
  HttpFetch fetch_;
  Endpoint at_;
};

TEST_F(HttpFetchTest, returns_a_response) {
  serve("HTTP/1.1 404 Not Found\r\nContent-Length: 5\r\n\r\nhello");
  const auto response = get(at_);
  ASSERT_TRUE(response.has_value()) << response.error().what();
  EXPECT_EQ(response->status, 404);
  EXPECT_EQ(response->body, "hello");
  EXPECT_TRUE(request_.starts_with("GET /path?x=1 HTTP/1.1\r\nHost: " + at_.text() + "\r\n"));
}

TEST_F(HttpFetchTest, sends_the_given_token) {
  serve("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  EXPECT_TRUE(get(at_).has_value());
  EXPECT_EQ(request_.find("Authorization"), std::string::npos);
  bearer_ = "abc.def.ghi";
  EXPECT_TRUE(get(at_).has_value());
  EXPECT_NE(request_.find("\r\nAuthorization: Bearer abc.def.ghi\r\n"), std::string::npos) << request_;
}

TEST_F(HttpFetchTest, a_request_with_a_body_is_a_post) {
  serve("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  json_ = R"({"a":1})";
  EXPECT_TRUE(get(at_).has_value());
  EXPECT_TRUE(request_.starts_with("POST /path?x=1 HTTP/1.1\r\n")) << request_;
  EXPECT_NE(request_.find("\r\nContent-Type: application/json\r\nContent-Length: 7\r\n"), std::string::npos);
  EXPECT_TRUE(request_.ends_with("\r\n\r\n{\"a\":1}")) << request_;
}

TEST_F(HttpFetchTest, limits_the_size_of_the_response) {
  serve("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nabcde\r\n5\r\nfghij\r\n0\r\n\r\n");
  limit_ = 10;
  EXPECT_EQ(get(at_)->body, "abcdefghij");
  limit_ = 9;
  const auto response = get(at_);
  ASSERT_FALSE(response.has_value());
  EXPECT_EQ(response.error().code(), Errc::too_large);
}

TEST_F(HttpFetchTest, a_cancelled_request_has_no_callback) {
  serve("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  bool called = false;
  HttpFetch fetch = http_fetch(loop_, at_, HttpFetchRequest{.target = "/"},
                               [&](Result<HttpFetchResponse>) { called = true; });
  fetch.cancel();
  EXPECT_TRUE(get(at_).has_value()) << "others are";
  EXPECT_FALSE(called);
  fetch_.cancel();  // has been completed: no matter
}

TEST_F(HttpFetchTest, reads_chunks_and_bodies_that_end_with_the_connection) {
  serve("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n");
  EXPECT_EQ(get(at_)->body, "abc");
  serve("HTTP/1.0 200 OK\r\n\r\nto the end");
  EXPECT_EQ(get(at_)->body, "to the end");
}

TEST_F(HttpFetchTest, says_why_a_node_cannot_be_reached) {
  const auto bound = bind_and_listen(*Endpoint::parse("127.0.0.1", 0));
  const auto free = local_endpoint(bound->get());
  ::close(bound->get());
  const auto response = get(free);
  ASSERT_FALSE(response.has_value());
  EXPECT_EQ(response.error().code(), Errc::node_unreachable);
  EXPECT_NE(response.error().message().find("connection refused"), std::string::npos)
      << response.error().message();
}

TEST_F(HttpFetchTest, ends_at_its_timeout) {
  serve("");
  const auto response = get(at_, milliseconds(20));
  ASSERT_FALSE(response.has_value());
  EXPECT_EQ(response.error().code(), Errc::timeout);
}

TEST_F(HttpFetchTest, refuses_an_invalid_response) {
  const auto code_of = [this](std::string bytes) {
    serve(std::move(bytes));
    const auto response = get(at_);
    return response ? Errc::internal : response.error().code();
  };
  EXPECT_EQ(code_of("nonsense\r\n\r\n"), Errc::parse_error);
  EXPECT_EQ(code_of("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nshort"), Errc::parse_error);
  EXPECT_EQ(code_of("HTTP/1.1 200 OK\r\nContent-Length: 2000000\r\n\r\n"), Errc::too_large);
}

}  // namespace
}  // namespace p2p
