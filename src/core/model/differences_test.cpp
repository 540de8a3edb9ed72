#include "model/differences.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string reported_changes(const Differences& differences) {
  Value response = Value::object();
  differences.report_in(response);
  return response["changes"].to_json();
}

TEST(Differences, only_members_that_differ_are_reported_and_nested_ones_by_their_path) {
  Differences differences;
  differences.compare("machine a",
                      Value::from_json(R"({"role": "worker", "labels": {"env": "test", "x": "1"}})"),
                      Value::from_json(R"({"role": "worker", "labels": {"x": "1", "on": false}})"));
  EXPECT_EQ(reported_changes(differences),
            R"([{"object":"machine a","action":"change","member":"labels.env","old":"test","new":null},)"
            R"({"object":"machine a","action":"change","member":"labels.on","old":null,"new":false}])");
}

TEST(Differences, an_object_without_members_is_still_added_or_removed) {
  Differences differences;
  differences.compare("note a", Value(), Value());
  differences.compare("note b", Value::object(), Value::object());
  EXPECT_TRUE(differences.empty());
  differences.compare("note c", Value::object(), Value());
  EXPECT_EQ(reported_changes(differences),
            R"([{"object":"note c","action":"remove","member":null,"old":null,"new":null}])");
}

TEST(Differences, a_replaced_secret_is_a_difference_although_both_sides_look_alike) {
  Differences differences;
  differences.add_secret("key a", "key", false, false);
  differences.add_secret("key b", "key", true, true);
  EXPECT_EQ(
      reported_changes(differences),
      R"x([{"object":"key b","action":"change","member":"key","old":"(secret)","new":"(secret)","secret":true}])x");
}

}  // namespace
}  // namespace p2p
