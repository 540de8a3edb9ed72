// What tests/api/fleet_kits_test.py cannot compare with a node: simulated time, injected failures and warnings.
#include <gmock/gmock.h>
#include <p2p/testing_cluster.hpp>

namespace p2p {
namespace {

class Watcher : public BaseService {
 public:
  /// The job's status, or the reason of the error, or its message.
  SERVICE_METHOD(heal, (key), timeout = 600);
  Task<std::string> heal(std::string key) {
    try {
      const std::string id = co_await cluster::start_runbook(*this, "heal", {.key = std::move(key)});
      co_return (co_await cluster::job(*this, id, 5_min)).status;
    } catch (const Error& error) {
      co_return error.detail()["reason"].get(error.message());
    }
  }
  SERVICE_METHOD(act, (node, action));
  Task<> act(std::string node, std::string action) {
    co_await proxy["system"].on(node)["service_action"]("action"_a = std::move(action));
  }
};

class FleetKit : public testing::Test {
 protected:
  FleetKit() {
    fleet.grant("heal", {});
    watcher.start();
  }
  std::string heal(int key) { return watcher.call("heal", {{"key", std::to_string(key)}}).as_string(); }

  ClusterHarness watcher{{.config = Value::object()}, service_class<Watcher>};
  TestFleet& fleet = watcher.fleet();
};

TEST_F(FleetKit, a_job_takes_simulated_time_and_may_lose_its_machine) {
  const auto lose = [](const auto&, const auto&) { return TestFleet::Outcome{std::nullopt}; };
  fleet.grant("heal", {.run = lose, .duration = 7_min});
  EXPECT_EQ(heal(1), "running");
  EXPECT_EQ(heal(1), "interrupted");
  EXPECT_EQ(watcher.elapsed(), 7_min);
}

TEST_F(FleetKit, only_a_lost_response_may_have_started_a_job) {
  for (const char* reason : {"no_writer", "not_placed", "outcome_unknown"}) {
    EXPECT_TRUE(fleet.started().empty());
    fleet.fail_start(reason);
    EXPECT_EQ(heal(1), reason);
  }
  EXPECT_EQ(fleet.started().size(), 1U);
  EXPECT_EQ(heal(1), "done");
  EXPECT_EQ(fleet.started().size(), 1U);
}

TEST_F(FleetKit, starts_and_keys_count_for_a_day) {
  for (int key = 0; key < 200; ++key) ASSERT_EQ(heal(key), "done");
  EXPECT_EQ(heal(200), "daily");
  EXPECT_EQ(heal(180), "done");
  EXPECT_EQ(heal(179), "key_used");
  watcher.advance(1440_min);
  EXPECT_EQ(heal(179), "done");
}

TEST_F(FleetKit, an_older_node_is_named_as_the_cause) {
  watcher.replace("_node.start_runbook", Error(Errc::method_not_found, "no method"));
  EXPECT_THAT(heal(1), testing::HasSubstr("too old"));
}

TEST_F(FleetKit, an_admin_method_of_another_node_gets_one_warning) {
  watcher.replace("system.service_action", Value());
  watcher.call("act", {{"node", "test-node"}, {"action", "restart"}});
  watcher.call("act", {{"node", "web-1"}, {"action", "status"}});
  EXPECT_TRUE(watcher.logs().empty());
  for (const char* node : {"web-1", "web-2"}) watcher.call("act", {{"node", node}, {"action", "restart"}});
  ASSERT_EQ(watcher.logs().size(), 1U);
  EXPECT_THAT(watcher.logs()[0].message, testing::ContainsRegex("nodes refuse.*--for"));
}

}  // namespace
}  // namespace p2p
