#include "net/http_server/http_response_writer.hpp"

#include <gtest/gtest.h>

#include "net/http_server/http_server.hpp"

namespace p2p {
namespace {

using Body = HttpResponseWriter::Body;
using After = HttpResponseWriter::After;

const WallTime then{std::chrono::seconds(784111777)};

std::string written(const HttpResponse& response, Body body = Body::send, After after = After::keep_open) {
  std::string out;
  HttpResponseWriter("X-Constant: 1\r\n", then).write(out, response, body, after);
  return out;
}

TEST(HttpResponseWriter, writes_status_headers_and_body) {
  EXPECT_EQ(written({.status = 200, .headers = "X-More: 2\r\n", .body = "{}"}),
            "HTTP/1.1 200 OK\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\nX-Constant: 1\r\nContent-Type: "
            "application/json\r\n"
            "X-More: 2\r\nContent-Length: 2\r\n\r\n{}");
}

TEST(HttpResponseWriter, a_response_may_bring_all_headers_itself) {
  EXPECT_EQ(
      written({.content_type = "", .headers = "X-More: 2\r\n", .has_all_headers = true}),
      "HTTP/1.1 200 OK\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\nX-More: 2\r\nContent-Length: 0\r\n\r\n");
}

TEST(HttpResponseWriter, a_response_to_head_has_the_length_but_no_body) {
  const auto out = written({.body = "12345"}, Body::omit);
  EXPECT_NE(out.find("Content-Length: 5\r\n"), std::string::npos);
  EXPECT_TRUE(out.ends_with("\r\n\r\n"));
}

TEST(HttpResponseWriter, no_content_has_neither_length_nor_body) {
  const auto out = written({.status = 204, .content_type = "", .body = "ignored"});
  EXPECT_EQ(out.find("Content-"), std::string::npos);
  EXPECT_TRUE(out.ends_with("\r\n\r\n"));
}

TEST(HttpResponseWriter, announces_that_the_connection_closes) {
  EXPECT_NE(written({}, Body::send, After::close).find("\r\nConnection: close\r\n"), std::string::npos);
  EXPECT_EQ(written({}).find("Connection"), std::string::npos);
}

TEST(HttpResponseWriter, a_status_without_a_known_phrase_is_valid) {
  EXPECT_TRUE(written({.status = 418}).starts_with("HTTP/1.1 418 \r\n"));
}

TEST(HttpResponseWriter, the_date_changes_only_when_it_is_set) {
  HttpResponseWriter writer("", then);
  writer.set_date(then + std::chrono::hours(24 * 28));
  std::string out;
  writer.write(out, {}, Body::send, After::keep_open);
  EXPECT_NE(out.find("Date: Sun, 04 Dec 1994 08:49:37 GMT\r\n"), std::string::npos);
}

}  // namespace
}  // namespace p2p
