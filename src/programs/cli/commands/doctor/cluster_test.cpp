#include "cli/commands/doctor/cluster.hpp"

#include "cli/commands/doctor/kit_test.hpp"

namespace p2p {
namespace {

Value node(const char* id, const char* status, const char* version = "1.0.0", const char* state = "ready") {
  return Value{{"node_id", id},
               {"status", status},
               {"state", state},
               {"degraded", "loop"},
               {"metadata", Value{{"version", version}}}};
}
Value nodes(std::vector<Value> rows) {
  Value list = Value::array();
  for (Value& row : rows) list.push_back(std::move(row));
  return Value{{"nodes", std::move(list)}};
}
Value status(bool detached) { return Value{{"network_health", Value{{"detached", detached}}}}; }

TEST_F(DoctorTest, healthy_members_are_counted_and_those_that_left_ignored) {
  report_members(nodes({node("a", "alive"), node("b", "alive"), node("c", "left")}), status(false), report);
  EXPECT_EQ(output(), "ok cluster: 2 nodes alive, all of version 1.0.0\n");
}

TEST_F(DoctorTest, each_unhealthy_member_has_a_line_with_a_remedy) {
  report_members(nodes({node("a", "alive"), node("b", "dead"), node("c", "suspected"),
                        node("d", "alive", "1.0.0", "degraded"), node("e", "alive", "0.9.0")}),
                 status(false), report);
  EXPECT_EQ(output(),
            "warn cluster: b is dead -> start it again, or remove it: p2p_admin forget b\n"
            "warn cluster: c is suspected -> p2p_admin nodes c\n"
            "warn cluster: d is degraded: loop -> p2p_admin nodes d\n"
            "warn cluster: e runs version 0.9.0, this node runs 1.0.0 -> p2p_admin nodes e\n");
}

TEST_F(DoctorTest, a_partitioned_node_fails) {
  report_members(nodes({node("a", "alive")}), status(true), report);
  EXPECT_TRUE(output().starts_with("FAIL cluster: the node has lost contact with many nodes")) << output();
}

TEST_F(DoctorTest, a_node_that_reaches_the_majority_is_not_taken_for_partitioned) {
  report_members(nodes({node("a", "alive"), node("b", "alive"), node("c", "alive"), node("d", "dead"),
                        node("e", "dead")}),
                 status(true), report);
  EXPECT_EQ(report.count(DoctorLine::Level::fail), 0U) << output();
  EXPECT_EQ(report.count(DoctorLine::Level::warn), 2U) << output();
}

TEST_F(DoctorTest, a_member_with_the_same_version_but_another_protocol_level_is_named) {
  Value self = node("b", "alive");
  self.set("self", true).set("metadata", Value{{"version", "1.0.0"}, {"protocol_level", 2}});
  report_members(nodes({node("a", "alive"), self}), status(false), report);
  EXPECT_EQ(output(),
            "warn cluster: a runs an older build of version 1.0.0, which has fewer features (protocol level "
            "1, this node has 2) -> p2p_admin nodes a\n");
}

}  // namespace
}  // namespace p2p
