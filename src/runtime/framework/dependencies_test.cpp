#include "framework/dependencies.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Names = std::vector<std::string>;

TEST(Dependencies, a_cycle_is_listed_starting_at_the_service_in_question) {
  const Dependencies all{{"a", {"x", "b"}}, {"b", {"c"}}, {"c", {"a"}}, {"d", {"a"}}, {"x", {}}};
  EXPECT_EQ(find_cycle(all, "a"), "a > b > c > a");
  EXPECT_EQ(find_cycle(all, "c"), "c > a > b > c");
  EXPECT_EQ(find_cycle(all, "d"), "");  // leads to a cycle, but is not part of one
  EXPECT_EQ(find_cycle(all, "x"), "");
  EXPECT_EQ(find_cycle(all, "unknown"), "");
}

TEST(Dependencies, a_service_that_depends_on_itself_is_a_cycle) {
  EXPECT_EQ(find_cycle({{"a", {"a"}}}, "a"), "a > a");
}

TEST(Dependencies, two_paths_to_the_same_service_are_no_cycle) {
  EXPECT_EQ(find_cycle({{"a", {"b", "c"}}, {"b", {"d"}}, {"c", {"d"}}, {"d", {}}}, "a"), "");
}

TEST(Dependencies, a_dependency_stops_after_its_dependents) {
  const Dependencies all{{"a", {"b"}}, {"b", {"c"}}, {"other", {}}, {"gone", {"other"}}};
  EXPECT_EQ(next_to_stop(all, {"a", "b", "c", "other"}), (Names{"a", "other"}));
  EXPECT_EQ(next_to_stop(all, {"b", "c"}), Names{"b"});
  EXPECT_EQ(next_to_stop(all, {"c"}), Names{"c"});
  EXPECT_EQ(next_to_stop(all, {}), Names{});
}

TEST(Dependencies, in_a_cycle_no_service_is_next_to_stop) {
  EXPECT_EQ(next_to_stop({{"a", {"b"}}, {"b", {"a"}}}, {"a", "b"}), Names{});
}

}  // namespace
}  // namespace p2p
