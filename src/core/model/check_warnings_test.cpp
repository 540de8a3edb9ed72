#include "model/check_warnings.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(CheckWarnings, a_check_flaps_while_it_has_three_recent_single_failures) {
  const auto flaps = [](std::string_view results) {
    CheckHistory history;
    for (const char result : results) history.add(result == 'F');
    return history.is_flapping();
  };
  EXPECT_TRUE(flaps(".F.F.F."));
  EXPECT_FALSE(flaps(".F.F..."));
  EXPECT_FALSE(flaps(".FFFFF.."));
  EXPECT_FALSE(flaps(".F.F.F......"));
}

}  // namespace
}  // namespace p2p
