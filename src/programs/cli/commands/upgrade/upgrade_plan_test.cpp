#include "cli/commands/upgrade/upgrade_plan.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

Value machine_row(const char* id, const char* role = "worker") {
  return Value{{"node_id", id}, {"hostname", id}, {"role", role}, {"status", "alive"}};
}

TEST(UpgradePlan, an_ordinary_worker_goes_first_and_then_the_coordinators_and_the_hubs) {
  const Array nodes{machine_row("ctl1", "coordinator").set("self", true),
                    machine_row("beside").set("hostname", "ctl1"),
                    machine_row("dmz"),
                    machine_row("ctl2", "coordinator"),
                    machine_row("laptop").set("roaming", true),
                    machine_row("done"),
                    machine_row("web")};
  const Array central{nodes[0], nodes[2], nodes[3]};
  EXPECT_EQ(nodes_to_go_first(nodes, central, {"beside", "dmz", "laptop", "web"}),
            Value::array({"web", "ctl2", "ctl1", "dmz"}));
  EXPECT_EQ(nodes_to_go_first(nodes, central, {"beside", "dmz"}), Value::array({"ctl2", "ctl1", "dmz"}));
}

TEST(UpgradePlan, workers_beside_coordinators_that_are_not_selected_go_one_at_a_time) {
  const Array central{machine_row("ctl1", "coordinator"), machine_row("ctl2", "coordinator")};
  const Array nodes{machine_row("a").set("hostname", "ctl1"), machine_row("b").set("hostname", "ctl2"),
                    machine_row("web"), machine_row("db")};
  EXPECT_EQ(nodes_to_go_first(nodes, central, {"a", "b", "web", "db"}), Value::array({"web", "a", "b"}));
}

TEST(UpgradePlan, a_call_is_recognised_in_the_command_of_its_job) {
  const UpgradeCall call{"install", {std::string(64, 'a'), std::string(64, 'b')}, {std::string(64, 'c')}};
  const UpgradeCall read = UpgradeCall::of_command(call.command());
  EXPECT_EQ(read.action, call.action);
  EXPECT_EQ(read.hashes, call.hashes);
  EXPECT_EQ(UpgradeCall::of_command("echo " + call.command()).action, "");
}

}  // namespace
}  // namespace p2p
