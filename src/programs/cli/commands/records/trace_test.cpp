#include "cli/commands/records/trace.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// As GET /traces/{id} gives it: in the order of their start.
const char* const fixture = R"({"trace_id":"4bf92f3577b34da6a3ce929d0e0e4736","spans":[
 {"trace_id":"4bf9","span_id":"a1","parent_id":null,"method":"shop/order","node_id":"web-1","ran_on":"web-1",
  "caller":"user:ann","outcome":"ok","duration_ms":12.5,"started_at":"2026-11-22T05:52:35.600Z"},
 {"trace_id":"4bf9","span_id":"b1","parent_id":"a1","method":"stock/take","node_id":"web-1","ran_on":"db-1",
  "caller":"user:ann","outcome":"ok","duration_ms":8,"started_at":"2026-11-22T05:52:35.601Z"},
 {"trace_id":"4bf9","span_id":"b2","parent_id":"a1","method":"mail/send","node_id":"web-1","ran_on":"web-1",
  "caller":"user:ann","outcome":"timeout","duration_ms":2,"started_at":"2026-11-22T05:52:35.610Z"},
 {"trace_id":"4bf9","span_id":"c1","parent_id":"b1","method":"stock/take","node_id":"db-1","ran_on":"db-1",
  "caller":"user:ann","outcome":"ok","duration_ms":7,"started_at":"2026-11-22T05:52:35.603Z"}]})";

std::string drawn(const Value& trace) {
  std::string text;
  const Value rows = trace_rows(trace);
  for (const Value& span : rows["spans"].as_array())
    text += span["call"].as_string() + ' ' + json::dump(span["after_ms"]) + '\n';
  return text;
}

TEST(TraceRows, are_indented_below_their_callers) {
  EXPECT_EQ(drawn(*json::parse(fixture)), "shop.order 0\n  stock.take 1\n    stock.take 3\n  mail.send 10\n");
}

TEST(TraceRows, spans_of_an_unreachable_node_are_missing_and_the_rest_is_shown) {
  Value trace = *json::parse(fixture), spans = Value::array();
  for (std::size_t i = 1; i < 4; ++i) spans.push_back(trace["spans"][i]);
  trace.set("spans", std::move(spans));
  EXPECT_EQ(drawn(trace), "stock.take 0\n  stock.take 2\nmail.send 9\n");
}

TEST(TraceRows, cyclic_spans_do_not_loop_forever) {
  EXPECT_EQ(drawn(*json::parse(R"({"spans":[{"span_id":"a","parent_id":"b","method":"x/y"},
    {"span_id":"b","parent_id":"a","method":"x/z"}]})")),
            "x.y null\n  x.z null\n");
  EXPECT_EQ(drawn(Value::object()), "");
}

}  // namespace
}  // namespace p2p
