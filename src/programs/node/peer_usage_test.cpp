#include "node/peer_usage.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

class PeerUsageTest : public testing::Test {
 protected:
  ManualClock clock;
  std::vector<std::function<void(const Result<Value>&)>> requests;
  PeerUsage figures{clock, [this](const std::string&, std::function<void(const Result<Value>&)> done) {
                      requests.push_back(std::move(done));
                    }};
  const Value metrics{{"cpu_percent", 12.5}, {"memory_percent", 65}};
};

TEST_F(PeerUsageTest, the_first_read_is_empty_and_requests_the_figures_once) {
  EXPECT_FALSE(figures.get("web-1"));
  EXPECT_FALSE(figures.get("web-1"));
  ASSERT_EQ(requests.size(), 1U);
  requests[0](metrics);
  const auto known = figures.get("web-1");
  ASSERT_TRUE(known);
  EXPECT_EQ(known->cpu_percent, 12.5);
  EXPECT_EQ(known->memory_percent, 65);
  EXPECT_EQ(requests.size(), 1U) << "not within a second";
}

TEST_F(PeerUsageTest, old_figures_are_returned_with_their_age_while_new_ones_are_requested) {
  (void)figures.get("web-1");
  requests[0](metrics);
  clock.advance(std::chrono::seconds(3));
  EXPECT_EQ(figures.get("web-1")->age, std::chrono::seconds(3));
  ASSERT_EQ(requests.size(), 2U);
  clock.advance(std::chrono::seconds(3));
  (void)figures.get("web-1");
  EXPECT_EQ(requests.size(), 2U) << "one request at a time";
  requests[1](fail(Errc::timeout, ""));
  EXPECT_EQ(figures.get("web-1")->cpu_percent, 12.5);
}

TEST_F(PeerUsageTest, invalid_figures_are_ignored_and_those_of_removed_nodes_deleted) {
  (void)figures.get("web-1");
  requests[0](Value{{"cpu_percent", "much"}, {"memory_percent", 1}});
  EXPECT_FALSE(figures.get("web-1"));
  clock.advance(std::chrono::seconds(2));
  (void)figures.get("web-1");
  requests[1](metrics);
  EXPECT_TRUE(figures.get("web-1"));
  figures.forget_except([](std::string_view) { return false; });
  EXPECT_FALSE(figures.get("web-1"));
}

TEST_F(PeerUsageTest, all_nodes_are_refreshed_a_few_at_a_time) {
  std::vector<std::string> nodes;
  for (int i = 0; i < 100; ++i) nodes.push_back("web-" + std::to_string(i));
  figures.refresh(nodes);
  EXPECT_EQ(requests.size(), PeerUsage::max_requests);
  for (std::size_t i = 0; i < requests.size(); ++i) {
    EXPECT_LE(requests.size() - i, PeerUsage::max_requests);
    const auto done = requests[i];  // a copy: the next request is added meanwhile
    done(metrics);
  }
  EXPECT_EQ(requests.size(), 100U);
  for (const std::string& node : nodes)
    EXPECT_FALSE(figures.figures(node, std::chrono::seconds(1)).is_null());
}

TEST_F(PeerUsageTest, in_a_large_cluster_those_asked_longest_ago_come_first) {
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < 2 * PeerUsage::max_refreshed; ++i) nodes.push_back(std::to_string(i));
  std::size_t answered = 0;
  for (const std::size_t asked : {PeerUsage::max_refreshed, 2 * PeerUsage::max_refreshed}) {
    figures.refresh(nodes);
    for (; answered < requests.size(); ++answered) {
      const auto done = requests[answered];
      done(metrics);
    }
    EXPECT_EQ(requests.size(), asked);
    clock.advance(std::chrono::seconds(2));
  }
  for (const std::string& node : nodes)
    EXPECT_FALSE(figures.figures(node, std::chrono::seconds(5)).is_null());
}

TEST_F(PeerUsageTest, failed_services_are_kept_within_limits) {
  Value many = Value::object();
  for (int i = 0; i < 20; ++i) many.set("s" + std::to_string(i), "x" + std::string(600, 'y'));
  many.set("s0", 5).set("s1", std::string(499, 'x') + "\u00e9");
  figures.refresh({"web-1"});
  requests[0](Value{{"cpu_percent", 1}, {"memory_percent", 2}, {"failed_services", many}});
  const Value failed = figures.figures("web-1", std::chrono::seconds(5))["failed_services"];
  EXPECT_EQ(failed.size(), PeerUsage::max_failed_services);
  EXPECT_EQ(failed["s0"], Value());
  EXPECT_EQ(failed["s1"], Value(std::string(499, 'x')));
  EXPECT_EQ(failed["s2"].as_string().size(), PeerUsage::max_reason_bytes);
  EXPECT_EQ(PeerUsage::failed_services(Value("text")).size(), 0U);
}

TEST_F(PeerUsageTest, only_recent_numbers_with_a_known_name_are_figures) {
  figures.refresh({"web-1"});
  requests[0](
      Value{{"cpu_percent", 12.5}, {"memory_percent", 65}, {"running", 3}, {"p50_ms", "x"}, {"more", 1}});
  EXPECT_EQ(figures.figures("web-1", std::chrono::seconds(5)),
            (Value{{"cpu_percent", 12.5}, {"memory_percent", 65}, {"running", 3}}));
  clock.advance(std::chrono::seconds(6));
  EXPECT_TRUE(figures.figures("web-1", std::chrono::seconds(5)).is_null());
  EXPECT_TRUE(figures.figures("web-2", std::chrono::seconds(5)).is_null());
}

}  // namespace
}  // namespace p2p
