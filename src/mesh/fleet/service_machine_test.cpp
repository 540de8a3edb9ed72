#include "fleet/service_machine.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string chosen_machine(std::vector<KnownCopy> copies, bool is_stateful = false,
                           const std::vector<std::string>& among = {}) {
  const Availability now{{{.service = "shop", .copies = std::move(copies), .is_stateful = is_stateful}}};
  const Result<std::string> node = machine_with_service(now, "shop", among);
  return node ? *node : node.error().message();
}

TEST(ServiceMachine, a_ready_copy_comes_before_a_failed_one_and_that_before_a_machine_that_is_away) {
  using enum KnownCopy::State;
  EXPECT_EQ(chosen_machine({{"a", off}, {"b", silent}, {"c", unready}, {"d", ready}, {"e", ready}}), "d");
  EXPECT_EQ(chosen_machine({{"a", off}, {"b", silent}, {"c", unready}}), "c");
  EXPECT_EQ(chosen_machine({{"a", off}, {"b", silent}}), "b");
  EXPECT_EQ(chosen_machine({{.node = "a", .is_drained = true}, {"b", ready}}), "b");
  EXPECT_EQ(chosen_machine({{"a", ready}, {.node = "b", .has_data = true}}), "b");
}

TEST(ServiceMachine, a_stateful_service_is_entered_where_its_data_is_even_if_that_machine_is_off) {
  const KnownCopy away{.node = "b", .state = KnownCopy::State::off, .has_data = true};
  EXPECT_EQ(chosen_machine({{"a"}, away}, true), "b");
  EXPECT_EQ(chosen_machine({{"a"}, away}, false), "a");
  EXPECT_EQ(chosen_machine({{"a"}, away, {.node = "c", .has_data = true}}, true), "c");
}

TEST(ServiceMachine, a_copy_that_awaits_its_data_is_never_chosen) {
  const KnownCopy empty{.node = "a", .state = KnownCopy::State::unready, .awaits_data = true};
  EXPECT_EQ(chosen_machine({empty}, true), "in (--in): the data of shop is missing on a");
  EXPECT_EQ(chosen_machine({empty, {"b"}}, true), "in (--in): the data of shop is missing on a");
  EXPECT_EQ(chosen_machine({empty, {.node = "b", .has_data = true}}, true), "b");
}

TEST(ServiceMachine, a_service_is_found_by_its_folder_before_its_name) {
  const Availability now{{{.service = "shop_v2", .copies = {{"a"}}, .names = {"shop", "till"}},
                          {.service = "till", .copies = {{"b"}}}}};
  EXPECT_EQ(machine_with_service(now, "shop").value_or(""), "a");
  EXPECT_EQ(machine_with_service(now, "till").value_or(""), "b");
}

TEST(ServiceMachine, a_selection_limits_the_choice_and_no_copy_is_an_error) {
  EXPECT_EQ(chosen_machine({{"a"}, {"b"}}, false, {"b", "c"}), "b");
  EXPECT_EQ(chosen_machine({{"a"}}, false, {"c"}),
            "in (--in): none of the selected machines has a copy of shop");
  EXPECT_EQ(chosen_machine({}), "in (--in): no machine has a copy of shop");
  EXPECT_EQ(machine_with_service({}, "shop").error().message(), "in (--in): no service shop is deployed");
}

}  // namespace
}  // namespace p2p
