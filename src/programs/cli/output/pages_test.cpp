#include "base/json/json.hpp"
#include "cli/commands/calls/methods.hpp"
#include "cli/commands/cluster/status.hpp"
#include "cli/golden_test.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/details.hpp"
#include "cli/output/log_lines.hpp"

namespace p2p {
namespace {

const char* const process_info = R"({"method":"system/get_process_info","service":"system","role":"operator",
  "description":"One process: state, CPU, memory, command line.","timeout_ms":30000,"cache_ttl_ms":0,"idempotent":true,
  "nodes":["a","b","c"],"params_schema":{"type":"object","required":["pid"],"properties":{
    "pid":{"type":"integer","minimum":1,"maximum":4194304,"description":"its number"},
    "sort":{"type":"string","enum":["cpu","memory"],"default":"cpu"},
    "note":{"type":["string","null"],"maxLength":80,"default":null}}},
  "statistics":{"calls":12,"failed":0,"running":0,"average_ms":0.31,"p95_ms":0.62}})";

TEST(MethodPage, shows_parameters_policy_and_an_example) {
  test::expect_golden("method.txt", method_page(test::document(process_info)));
}

TEST(MethodPage, of_a_method_without_parameters_is_short) {
  EXPECT_EQ(
      method_page(test::document(R"({"method":"a/b","description":"Does b","role":"viewer","timeout_ms":1500,
      "cache_ttl_ms":60000,"nodes":["x"],"params_schema":{"type":"object","properties":{}}})")),
      "a.b  Does b\n"
      "  on x, cached 1m, role viewer, timeout 1500ms\n"
      "  try: p2p_admin call a.b\n");
}

TEST(MethodPage, names_the_types_of_choices_without_a_type) {
  EXPECT_EQ(schema_type(test::document(R"({"enum":["low","high",1,9]})")), "string or integer");
  EXPECT_EQ(schema_type(Value::object()), "any");
}

const char* const healthy =
    R"({"health":{"status":"healthy","node_id":"coordinator-8001","role":"coordinator",
    "uptime_seconds":67.978,"version":"1.0.0","state":"ready"},
  "cluster":{"request_stats":{"total_requests":120,"success_rate":0.9917,"active_request_counts":{"system/ping":1}},
    "network_health":{"coordinator_available":true,"detached":false}},
  "nodes":[{"node_id":"coordinator-8001","address":"127.0.0.1","port":8001,"status":"alive","state":"ready","self":true}],
  "services":[{"name":"system","status":"running"}],"figures":{"p95_ms":0.42}})";

TEST(StatusPage, is_one_screen) {
  const test::KeptTerminal terminal;
  test::expect_golden("status.txt", status_page(test::document(healthy), test::page_time, terminal));
}

TEST(StatusPage, lists_problems_first_each_with_a_command) {
  Value status = test::document(healthy);
  status.set("services",
             test::document(
                 R"([{"name":"broken","status":"failed","reason":"main.cpp:3:1: error: expected ';'\nmore"},
    {"name":"old","status":"running","update":{"reason":{"step":"compile",
      "file":"old/main.cpp","line":9,"column":3,"log":"build/old/3f9c0d.log","message":"unknown type name 'frob'\nmore"}}},
    {"name":"shop","status":"starting","step":"wait for stoks","waits_long":true},{"name":"stock","status":"running"},{"name":"system","status":"running"}])"));
  status.set(
      "nodes",
      test::document(
          R"([{"node_id":"coordinator-8001","address":"127.0.0.1","port":8001,"status":"alive","state":"draining","self":true},
    {"node_id":"db-1","status":"dead","state":"ready","last_seen":"2026-11-22T11:59:26.000Z"}])"));
  status.set(
      "cluster",
      test::document(
          R"({"request_stats":{"total_requests":0},"network_health":{"coordinator_available":false,"detached":true}})"));
  const test::KeptTerminal terminal;
  test::expect_golden("status-problems.txt", status_page(status, test::page_time, terminal));
}

std::string first_problem(const char* member, const char* value, const char* nodes, const char* more = "{}") {
  Value status = test::document(healthy);
  status.set("nodes", test::document(nodes));
  status.set("cluster", test::document(more));
  status.set(member, test::document(value));
  const std::vector<Problem> problems = problems_of(status, test::page_time);
  return problems.empty() ? "" : problems.front().what + " -> " + problems.front().hint;
}

TEST(StatusPage, a_degraded_node_shows_the_reason) {
  EXPECT_EQ(first_problem("ready_checks", "[]",
                          R"([{"node_id":"b","status":"alive","state":"degraded","degraded":"loop"}])"),
            "node b is degraded: loop -> p2p_admin nodes b");
  EXPECT_EQ(
      first_problem(
          "ready_checks",
          R"([{"name":"listen","ok":true,"text":"x"},{"name":"gossip","ok":false,"text":"not joined: y"}])",
          R"([{"node_id":"a","status":"alive","state":"starting","self":true}])"),
      "node a is starting: not joined: y -> p2p_admin nodes a");
  EXPECT_EQ(first_problem("ready_checks", "[]",
                          R"([{"node_id":"a","status":"alive","state":"starting","self":true}])"),
            "node a is starting -> p2p_admin nodes a");
}

TEST(StatusPage, an_unreachable_seed_suggests_starting_a_coordinator_there) {
  const auto hint = [](const char* seeds) {
    const std::string problem =
        first_problem("seeds", seeds, "[]", R"({"network_health":{"coordinator_available":false}})");
    return problem.substr(problem.find(" -> ") + 4);
  };
  EXPECT_EQ(hint("null"), "p2p_admin coordinator");
  EXPECT_EQ(hint(R"(["127.0.0.1:8001"])"), "p2p_admin coordinator");
  EXPECT_EQ(hint(R"(["127.0.0.1:8380","10.0.0.5:8001"])"), "p2p_admin coordinator --port 8380");
  EXPECT_EQ(hint(R"(["db.lan:9001"])"), "on db.lan: p2p_admin coordinator --port 9001");
  EXPECT_EQ(hint(R"(["nonsense:x"])"), "p2p_admin coordinator");
}

TEST(Details, show_all_members_of_an_object) {
  const test::KeptTerminal terminal;
  test::expect_golden(
      "details.txt",
      details_text(test::document(R"({"name":"hello","status":"running","methods":["greet","count"],
    "info":{"version":"1.0","dependencies":[],"metadata":{}},"loaded_at":"2026-11-22T11:59:26.000Z","reason":null,
    "ready_checks":[{"name":"listen","ok":true},{"name":"gossip","ok":false,"text":"not \u001b[31mjoined"}],"nested":[[1,2],"x"]})"),
                   test::page_time, terminal));
}

TEST(LogLine, has_the_format_of_the_log_file_after_the_node_id) {
  ::setenv("TZ", "UTC", 1);
  ::tzset();
  const test::KeptTerminal terminal;
  EXPECT_EQ(
      log_line_text(
          test::document(
              R"({"timestamp":"2026-11-22T12:00:04.123Z","level":"INFO","logger":"Service.test_monitoring",
      "message":"Coordinator metrics #25: CPU 12.5%","node":"web-1","trace_id":"ab","span_id":"cd","port":8080})"),
          terminal),
      "web-1 | 12:00:04 | INFO  | Service.test_monitoring | Coordinator metrics #25: CPU 12.5%  port=8080\n");
  EXPECT_EQ(log_line_text(test::document(R"({"level":"error","message":"a\u001b[2Jb\nc"})"), terminal),
            "- | --:--:-- | ERROR | - | a\\u001b[2Jb\\nc\n");
}

}  // namespace
}  // namespace p2p
