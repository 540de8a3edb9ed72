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

Value report(Value problems, const std::string& program) {
  return {{"problems", std::move(problems)},
          {"programs", {{"shop", {{"version", "1"}, {"program", program}}}}}};
}

Value alive(const std::string& node, const std::string& version) {
  return {{"node_id", node}, {"status", "alive"}, {"metadata", {{"version", version}}}};
}

TEST(ClusterProblems, the_same_problem_on_several_nodes_is_one_row) {
  ClusterProblems all;
  all.add("a", report(Value::array({failure("1.log")}), "aaa"));
  all.add("b", report(Value::array({failure("2.log"), Value{{"kind", "audit"}, {"reason", "full"}}}), "aaa"));
  const Value problems = all.take(Value::array({alive("a", "1.0"), alive("b", "1.0")}));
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
  const Value problems =
      all.take(Value::array({alive("a", "1.0"), alive("b", "1.1"), alive("c", "1.0"), dead}));
  EXPECT_EQ(
      problems,
      Value::array(
          {Value{{"kind", "versions"},
                 {"versions", Value::array({Value{{"version", "1.0"}, {"nodes", Value::array({"a", "c"})}},
                                            Value{{"version", "1.1"}, {"nodes", Value::array({"b"})}}})}},
           Value{{"kind", "versions"},
                 {"service", "shop"},
                 {"versions",
                  Value::array(
                      {Value{{"version", "1"}, {"program", "new"}, {"nodes", Value::array({"b", "c"})}},
                       Value{{"version", "1"}, {"program", "old"}, {"nodes", Value::array({"a"})}}})}}}));
}

TEST(ClusterProblems, a_report_of_another_form_is_ignored) {
  ClusterProblems all;
  all.add("a", Value("?"));
  all.add("b", Value{{"problems", 3}, {"programs", Value::array({1})}});
  all.add("c", Value{{"problems", Value::array({1})}});
  EXPECT_EQ(all.take(Value::array()), Value::array());
}

}  // namespace
}  // namespace p2p
