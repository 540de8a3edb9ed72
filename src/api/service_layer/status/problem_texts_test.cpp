#include "service_layer/status/problem_texts.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

ProblemList parsed(std::string_view text) { return ProblemList::read(*json::parse(text)); }

/// "what -> hint" of each problem.
std::vector<std::string> lines(const std::vector<Problem>& problems) {
  std::vector<std::string> all;
  for (const Problem& problem : problems) all.push_back(problem.what + " -> " + problem.hint);
  return all;
}

Value machine(const std::string& id, const char* status = "alive") {
  return {{"node_id", id}, {"status", status}, {"state", "ready"}, {"address", "10.0.0.5"}, {"port", 8001}};
}

Value two_nodes() {
  Value self = machine("a");
  self.set("self", true);
  return Value::array({self, machine("b")});
}

using Lines = std::vector<std::string>;

TEST(ProblemTexts, name_the_nodes_and_the_command_that_shows_more) {
  const Value nodes = two_nodes();
  const ProblemList found = parsed(R"({"problems":[
    {"kind":"audit","code":"audit_unwritable","reason":"No space left","nodes":["b"]},
    {"kind":"folder","reason":"main.py belongs into a folder","nodes":["b"]},
    {"kind":"service","service":"shop","status":"failed","reason":{"step":"load","message":"no main"},"nodes":["a","b"]},
    {"kind":"service","service":"old","status":"running","update":{"reason":{"file":"old/main.py","line":3,"message":"no"}},
     "nodes":["b"]}],"nodes":[{"node_id":"a","outcome":"ok"},{"node_id":"b","outcome":"ok"}]})");
  EXPECT_EQ(
      lines(ProblemTexts{.nodes = nodes}.of_cluster(found)),
      (Lines{"the audit log on b cannot be written: No space left -> p2p_admin logs --logger Audit --node b",
             "on b: main.py belongs into a folder -> p2p_admin services",
             "service shop on a, b: failed, load: no main -> p2p_admin services shop",
             "service old on b runs its old version because the update failed: old/main.py:3: no -> "
             "p2p_admin services old"}));
}

TEST(ProblemTexts, of_a_single_node_do_not_name_it) {
  const Value nodes = Value::array({two_nodes()[0]});
  const ProblemList found = parsed(R"({"problems":[{"kind":"folder","reason":"x","nodes":["a"]},
    {"kind":"service","service":"shop","status":"stopped","nodes":["a"]}]})");
  EXPECT_EQ(lines(ProblemTexts{.nodes = nodes}.of_cluster(found)),
            (Lines{"x -> p2p_admin services", "service shop: stopped -> p2p_admin services shop"}));
}

TEST(ProblemTexts, tell_where_versions_and_files_differ) {
  const Value nodes = two_nodes();
  const ProblemList found = parsed(R"({"problems":[
    {"kind":"versions","versions":[{"version":"1.1.0","nodes":["a"]},{"version":"1.0.0","nodes":["b"]}]},
    {"kind":"versions","service":"shop","versions":[{"version":"2","program":"aaa","nodes":["a"]},
      {"version":"2","program":"bbb","nodes":["b"]}]},
    {"kind":"versions","service":"till","versions":[{"version":"2","program":"aaa","nodes":["b"]},
      {"version":"3","program":"bbb","nodes":["a"]}]}]})");
  EXPECT_EQ(
      lines(ProblemTexts{.nodes = nodes}.of_cluster(found)),
      (Lines{
          "the nodes have different versions of p2p_admin: 1.1.0 on a; 1.0.0 on b -> p2p_admin nodes -o wide",
          "service shop has different files: aaa on a; bbb on b -> "
          "p2p_admin services shop",
          "service till has different versions: 2 on b; 3 on a -> p2p_admin services till"}));
}

TEST(ProblemTexts, a_node_that_does_not_answer_is_named_once) {
  Value nodes = two_nodes();
  nodes.push_back(machine("c", "suspected"));
  const ProblemList found =
      parsed(R"({"problems":[],"nodes":[{"node_id":"b","outcome":"timeout","error":{"message":"no response"}},
    {"node_id":"c","outcome":"timeout"},{"node_id":"a","outcome":"no_such_method"}]})");
  EXPECT_EQ(lines(ProblemTexts{.nodes = nodes}.of_cluster(found)),
            Lines{"node b did not report its problems: no response -> p2p_admin nodes b"});
}

TEST(ProblemTexts, many_nodes_with_the_same_problem_are_one_sentence) {
  Value nodes = Value::array(), ids = Value::array();
  for (int i = 0; i < 100; ++i) {
    const std::string id = "n" + std::to_string(i);
    nodes.push_back(machine(id, i < 40 ? "dead" : "alive"));
    if (i >= 40) ids.push_back(id);
  }
  const auto why = [](const Value&) { return std::string(); };
  EXPECT_EQ(lines(ProblemTexts{.nodes = nodes, .max_names = 3}.of_nodes(why)),
            Lines{"40 nodes are dead: n0, n1, n2 and 37 more -> p2p_admin nodes --status dead"});
  const std::string whole = ProblemTexts{.nodes = nodes}.of_nodes(why).front().what;
  EXPECT_TRUE(whole.ends_with("n38, n39")) << whole;
  const Value failed{{"kind", "service"}, {"service", "shop"}, {"status", "failed"}, {"nodes", ids}};
  EXPECT_EQ((ProblemTexts{.nodes = nodes, .max_names = 3}
                 .of_cluster(ProblemList::read({{"problems", Value::array({failed})}, {"nodes", nullptr}}))
                 .front()
                 .what),
            "service shop on all 60 nodes: failed");
}

}  // namespace
}  // namespace p2p
