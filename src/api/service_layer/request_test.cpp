#include "service_layer/request.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(Tracestate, is_one_list_also_from_repeated_headers) {
  const std::vector<HttpField> fields{{"tracestate", "a=1"}, {"Host", "x"}, {"Tracestate", "b=2,c=3"}};
  ASSERT_NE(read_tracestate(fields), nullptr);
  EXPECT_EQ(*read_tracestate(fields), "a=1,b=2,c=3");
  EXPECT_EQ(read_tracestate({}), nullptr);
}

TEST(TraceHeader, has_32_digits) {
  std::string headers;
  append_trace_header({1, 0xab}, headers);
  EXPECT_EQ(headers, "X-Trace-Id: 000000000000000100000000000000ab\r\n");
}

TEST(RequestCopy, still_names_the_client_when_the_connection_is_gone) {
  auto client = std::make_unique<Endpoint>(Endpoint{.address = {127, 0, 0, 1}, .port = 51422});
  auto process = std::make_unique<LocalPeer>(LocalPeer{.uid = 1000, .pid = 1});
  HttpRequest http;
  http.client = client.get();
  const auto over_tcp = copy_request({.http = http, .headers = {}});
  http.local_peer = process.get();
  const auto over_unix_socket = copy_request({.http = http, .headers = {}});
  client.reset();
  process.reset();
  EXPECT_EQ((**over_tcp).http.client_name().text(), "127.0.0.1:51422");
  EXPECT_EQ((**over_unix_socket).http.client_name().text(), "unix:uid=1000");
}

TEST(RequestCopy, has_the_place_in_the_trace_for_later_calls) {
  const HttpRequest http;
  const auto copy =
      copy_request({.http = http, .headers = {}, .trace = {1, 2}, .span = 3, .parent = 4, .trace_flags = 0});
  const CallOptions options = (**copy).call_options();
  EXPECT_EQ(options.trace, (TraceId{1, 2}));
  EXPECT_EQ(options.span, 3U);
  EXPECT_EQ(options.parent_span, 4U);
  EXPECT_EQ(options.trace_flags, 0);
}

}  // namespace
}  // namespace p2p
