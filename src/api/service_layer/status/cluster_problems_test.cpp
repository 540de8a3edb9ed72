#include "service_layer/status/cluster_problems.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

Value failure(const std::string& log) {
  return {{"kind", "service"},
          {"service", "shop"},
          {"status", "running"},
          {"update", {{"reason", {{"message", "no"}, {"log", log}}}}}};
}

ProblemReport report(Value problems, const std::string& program) {
  return ProblemReport::read({{"problems", std::move(problems)},
                              {"programs", {{"shop", {{"version", "1"}, {"program", program}}}}}});
}

Value alive(const std::string& node, const std::string& version) {
  return {{"node_id", node}, {"status", "alive"}, {"metadata", {{"version", version}}}};
}

TEST(ClusterProblems, the_same_problem_on_several_nodes_is_one_row) {
  ClusterProblems all;
  all.add("a", report(Value::array({failure("1.log")}), "aaa"));
  all.add("b", report(Value::array({failure("2.log"), Value{{"kind", "audit"}, {"reason", "full"}}}), "aaa"));
  const Value problems =
      to_response(all.take(Value::array({alive("a", "1.0"), alive("b", "1.0")})))["problems"];
  ASSERT_EQ(problems.size(), 2U);
  EXPECT_EQ(problems[0]["nodes"], Value::array({"b"}));
  EXPECT_EQ(problems[1]["service"], Value("shop"));
  EXPECT_EQ(problems[1]["nodes"], Value::array({"a", "b"}));
}

TEST(ClusterProblems, different_versions_are_told_with_the_most_common_first) {
  ClusterProblems all;
  all.add("a", report(Value::array(), "old"));
  all.add("b", report(Value::array(), "new"));
  all.add("c", report(Value::array(), "new"));
  Value dead = alive("d", "0.9");
  dead.set("status", "dead");
  const Value problems = to_response(
      all.take(Value::array({alive("a", "1.0"), alive("b", "1.1"), alive("c", "1.0"), dead})))["problems"];
  EXPECT_EQ(problems, Value::from_json(R"([
    {"kind": "versions", "code": "releases_differ", "scope": {"machine": false}, "caused_by": "partial_upgrade",
     "versions": [{"version": "1.0", "nodes": ["a", "c"]}, {"version": "1.1", "nodes": ["b"]}]},
    {"kind": "versions", "code": "service_versions_differ", "scope": {"machine": false, "service": "shop"},
     "caused_by": "partial_upgrade", "service": "shop",
     "versions": [{"version": "1", "program": "new", "nodes": ["b", "c"]}, {"version": "1", "program": "old", "nodes": ["a"]}]}])"));
}

TEST(ClusterProblems, a_later_code_is_passed_on_and_an_unreadable_row_is_reported) {
  const ProblemReport later = report(Value::from_json(R"([{"kind": "fan", "reason": 7},
    {"kind": "fan", "code": "fan_stopped", "subject": "fan 2", "scope": {"machine": true, "rack": 3}, "caused_by": "heat"}])"),
                                     "aaa");
  EXPECT_EQ(later.problems.at(0).id.code, "problems_unreadable");
  EXPECT_EQ(later.problems.at(1).id, (ProblemIdentity{"fan", "fan_stopped", "fan 2"}));
}

TEST(ClusterProblems, a_report_of_another_form_is_ignored) {
  ClusterProblems all;
  all.add("a", ProblemReport::read("?"));
  all.add("b", ProblemReport::read({{"problems", 3}, {"programs", Value::array({1})}}));
  all.add("c", ProblemReport::read(Value{{"problems", Value::array({1})}}));
  EXPECT_TRUE(all.take(Value::array()).problems.empty());
}

}  // namespace
}  // namespace p2p
