#include "cli/commands/records/events.hpp"

#include <gtest/gtest.h>
#include <stdlib.h>  // NOLINT: setenv is POSIX's

#include "cli/golden_test.hpp"

namespace p2p {
namespace {

const Terminal plain{{}};

/// The events in a stream of these lines.
std::vector<ServerSentEvent> events_in(EventStreamParser& reader, std::initializer_list<const char*> lines) {
  std::vector<ServerSentEvent> events;
  for (const char* line : lines)
    if (auto event = reader.feed(line); event && *event) events.push_back(**std::move(event));
  return events;
}

TEST(EventLines, an_event_stream_is_parsed_with_its_ids) {
  EventStreamParser reader;
  EXPECT_EQ(reader.last_id(), "");
  const auto events = events_in(reader, {"retry: 2000", "id: run-1", "", "id: run-2", "event: node",
                                         R"(data: {"node_id":"web-1","change":"dead"})", ": ping",
                                         "event:end\r", R"(data:{"end":"node_stops"})"});
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(events[0].name, "node");
  EXPECT_EQ(events[0].id, "run-2");
  EXPECT_EQ(events[0].data["change"], Value("dead"));
  EXPECT_EQ(events[1].name, "end");
  EXPECT_EQ(events[1].id, "");
  EXPECT_EQ(reader.last_id(), "run-2");
}

TEST(EventLines, an_id_that_does_not_fit_a_header_is_ignored) {
  EventStreamParser reader;
  (void)events_in(reader, {"id: run-1", "id: a b", "id: \x01", "id: \xc3\xa4"});
  EXPECT_EQ(reader.last_id(), "run-1");
  (void)reader.feed("id: " + std::string(129, 'x'));
  EXPECT_EQ(reader.last_id(), "run-1");
}

TEST(EventLines, data_that_is_no_json_is_an_error) {
  EventStreamParser reader;
  EXPECT_FALSE(reader.feed("data: {").has_value());
}

std::string line_of(const char* data, const std::string& name = "node") {
  EventStreamParser reader;
  (void)reader.feed("event: " + name);
  const std::string text =
      event_line_text(**reader.feed(std::string("data: ") + data), test::page_time, plain);
  return text.substr(text.find("  ") + 2);  // without the time, which depends on the time zone
}

TEST(EventLines, the_text_format_has_one_line_for_each_event) {
  EXPECT_EQ(line_of(R"({"node_id":"web-1","change":"joined","status":"alive","by":"db-1"})"),
            "web-1  joined\n");
  EXPECT_EQ(line_of(R"({"node_id":"web-1","change":"degraded","degraded":"loop"})"),
            "web-1  degraded: loop\n");
  EXPECT_EQ(line_of(R"({"node_id":"web-1","service":"shop","change":"reloaded","generation":3})"),
            "web-1  service shop reloaded, generation 3\n");
  EXPECT_EQ(
      line_of(
          R"({"node_id":"web-1","service":"shop","change":"failed","reason":"compile: a.cpp:1:1: no\nmore","generation":2})"),
      "web-1  service shop failed: compile: a.cpp:1:1: no\n");
  EXPECT_EQ(line_of("{\"node_id\":\"\\u001b[31m\",\"change\":\"joined\"}"), "\\u001b[31m  joined\n")
      << "what a node says is not trusted";
  EXPECT_EQ(line_of("{}"), "-  -\n");
}

TEST(EventLines, calls_and_loads_of_nodes_have_lines_of_their_own) {
  EXPECT_EQ(
      line_of(
          R"({"method":"hello/greet","node_id":"web-1","caller":"alice","outcome":"ok","duration_ms":0.41})",
          "call"),
      "web-1  hello.greet ok, 0.4 ms, by alice\n");
  EXPECT_EQ(line_of(R"({"nodes":{"web-1":{"cpu_percent":12.4,"memory_percent":40,"calls_per_second":12.5,)"
                    R"("errors_per_second":0}}})",
                    "samples"),
            "web-1  CPU 12%, memory 40%, 12.5 calls/s, 0 errors/s\n");
  EXPECT_EQ(event_line_text({"log_node", "", Value{{"node", "web-1"}, {"outcome", "unreachable"}}},
                            test::page_time, plain),
            "web-1  log: unreachable\n");
}

TEST(EventLines, an_event_of_another_day_has_its_date) {
  ::setenv("TZ", "UTC", 1);
  ::tzset();
  const auto line = [](const char* time) {
    return event_line_text({"node", "", Value{{"timestamp", time}, {"node_id", "a"}, {"change", "dead"}}},
                           test::page_time, plain);
  };
  EXPECT_EQ(line("2026-11-22T00:00:00.000Z"), "00:00:00  a  dead\n");
  EXPECT_EQ(line("2026-11-21T23:59:59.000Z"), "2026-11-21 23:59:59  a  dead\n");
  EXPECT_EQ(line("2025-11-22T12:00:00.000Z"), "2025-11-22 12:00:00  a  dead\n");
}

TEST(EventLines, json_output_has_one_object_for_each_event) {
  EventStreamParser reader;
  const auto events =
      events_in(reader, {"id: run-2", "event: node", R"(data: {"node_id":"web-1","change":"dead"})"});
  const Value document = event_document(events.at(0));
  EXPECT_EQ(document["event"], Value("node"));
  EXPECT_EQ(document["id"], Value("run-2"));
  EXPECT_EQ(document["change"], Value("dead"));
}

}  // namespace
}  // namespace p2p
