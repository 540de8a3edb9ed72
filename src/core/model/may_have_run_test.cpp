#include "model/may_have_run.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(MayHaveRun, is_told_for_errors_after_which_clients_repeat_a_call) {
  for (const Errc code : {Errc::node_unreachable, Errc::timeout, Errc::overloaded, Errc::draining,
                          Errc::unavailable, Errc::audit_unavailable})
    EXPECT_EQ(may_have_run(with_may_have_run(Error(code, ""), false)), false) << errc_name(code);
  EXPECT_EQ(may_have_run(with_may_have_run(Error(Errc::conflict, ""), true)), std::nullopt);
}

TEST(MayHaveRun, the_member_can_be_changed_and_removed) {
  Error error = with_may_have_run(Error(Errc::unavailable, "full", Value{{"sent", false}, {"x", 1}}), true);
  EXPECT_EQ(may_have_run(error), true);
  error = as_error_of_method(std::move(error));
  EXPECT_EQ(error.detail(), (Value{{"x", 1}}));
  EXPECT_EQ(error.message(), "full");
}

TEST(MayHaveRun, a_refusal_that_a_method_has_met_is_not_taken_for_its_own) {
  for (const Errc code : {Errc::overloaded, Errc::draining}) {
    EXPECT_EQ(may_have_run(as_error_of_method(with_may_have_run(Error(code, ""), false))), true);
    EXPECT_EQ(may_have_run(as_error_of_method(Error(code, ""))), std::nullopt);
  }
}

}  // namespace
}  // namespace p2p
