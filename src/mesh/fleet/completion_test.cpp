#include "fleet/completion.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

NodeRows office_machines() {
  return {{.id = "web", .status = "alive"},
          {.id = "db", .status = "dead"},
          {.id = "laptop", .status = "suspected", .is_roaming = true},
          {.id = "tablet", .status = "alive", .is_roaming = true}};
}

bool completes_beside_web(std::string_view node, std::string_view outcome, std::size_t enough = 0) {
  Completion completion(office_machines(), enough);
  completion.add("web", "ok");
  completion.add(node, outcome);
  return completion.is_complete();
}

TEST(Completion, only_the_absence_of_a_roaming_machine_is_excused) {
  EXPECT_FALSE(completes_beside_web("db", "dead"));
  for (const char* outcome : {"dead", "unreachable", "timeout"})
    EXPECT_TRUE(completes_beside_web("laptop", outcome));
  EXPECT_FALSE(completes_beside_web("laptop", "method_failed"));
  EXPECT_FALSE(completes_beside_web("tablet", "timeout"));
}

TEST(Completion, a_request_for_some_successes_needs_only_those) {
  EXPECT_TRUE(completes_beside_web("db", "dead", 1));
  EXPECT_FALSE(completes_beside_web("laptop", "dead", 2));
}

TEST(Completion, a_request_that_has_reached_no_machine_is_not_complete) {
  Completion completion(office_machines());
  completion.add("laptop", "dead");
  Value response = Value::object();
  completion.report_in(response);
  EXPECT_EQ(response, (Value{{"complete", false}, {"away", Value::array({"laptop"})}}));
}

}  // namespace
}  // namespace p2p
