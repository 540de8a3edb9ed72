#include "records/traces/otlp_document.hpp"

#include <array>

#include <gtest/gtest.h>
#include <p2p/error.hpp>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Value attribute(const Value& of, std::string_view key) {
  for (const Value& entry : of["attributes"].as_array())
    if (entry["key"] == Value(key)) return entry["value"]["stringValue"];
  return {};
}

TracedCall a_call() {
  TracedCall call;
  call.trace[0] = 0x4bf92f3577b34da6;
  call.trace[1] = 0xa3ce929d0e0e4736;
  call.span = 0x77;
  call.path = "shop/buy";
  call.started = WallTime(std::chrono::seconds(1'700'000'000));
  call.duration_ns = 1'500;
  return call;
}

Value spans_of(std::span<const TracedCall> calls) {
  const OtlpDocument document({{"service.name", "a \"b\""}}, "1.0");
  const Result<Value> parsed = json::parse(document.text(calls));
  EXPECT_TRUE(parsed);
  const Value& resource = (*parsed)["resourceSpans"][0];
  EXPECT_EQ(attribute(resource["resource"], "service.name"), Value("a \"b\""));
  return resource["scopeSpans"][0]["spans"];
}

TEST(OtlpDocument, has_a_span_for_each_call) {
  std::array calls{a_call(), a_call()};
  calls[1].parent = 0x66;
  calls[1].trace_state = std::make_shared<const std::string>("a=1");
  calls[1].http_route = "/rpc/{service}/{method}";
  const Value spans = spans_of(calls);
  ASSERT_EQ(spans.size(), 2U);
  const Value &root = spans[0], &child = spans[1];
  EXPECT_EQ(root["traceId"], Value("4bf92f3577b34da6a3ce929d0e0e4736"));
  EXPECT_EQ(root["spanId"], Value("0000000000000077"));
  EXPECT_TRUE(root["parentSpanId"].is_null());
  EXPECT_EQ(root["kind"], Value(2));
  EXPECT_EQ(root["name"], Value("shop/buy"));
  EXPECT_EQ(root["startTimeUnixNano"], Value("1700000000000000000"));
  EXPECT_EQ(root["endTimeUnixNano"], Value("1700000000000001500"));
  EXPECT_EQ(attribute(root, "rpc.method"), Value("shop/buy"));
  EXPECT_TRUE(root["status"].is_null());
  EXPECT_EQ(child["parentSpanId"], Value("0000000000000066"));
  EXPECT_EQ(child["flags"], Value(0x301)) << "sampled, and the parent is in another program";
  EXPECT_EQ(child["traceState"], Value("a=1"));
  EXPECT_EQ(attribute(child, "http.route"), Value("/rpc/{service}/{method}"));
}

TEST(OtlpDocument, names_of_methods_that_do_not_exist_do_not_become_names_of_spans) {
  std::array calls{a_call()};
  calls[0].error = static_cast<int>(Errc::method_not_found);
  const Value span = spans_of(calls)[0];
  EXPECT_EQ(span["name"], Value("p2p_admin"));
  EXPECT_EQ(attribute(span, "rpc.method"), Value("_OTHER"));
  EXPECT_EQ(attribute(span, "rpc.method_original"), Value("shop/buy"));
}

TEST(OtlpDocument, only_errors_that_are_not_the_callers_make_a_span_an_error) {
  std::array calls{a_call(), a_call()};
  calls[0].error = static_cast<int>(Errc::invalid_params);
  calls[1].error = static_cast<int>(Errc::timeout);
  const Value spans = spans_of(calls);
  EXPECT_EQ(attribute(spans[0], "rpc.status_code"), Value("invalid_params"));
  EXPECT_TRUE(spans[0]["status"].is_null());
  EXPECT_EQ(attribute(spans[1], "error.type"), Value("timeout"));
  EXPECT_EQ(spans[1]["status"]["code"], Value(2));
}

}  // namespace
}  // namespace p2p
