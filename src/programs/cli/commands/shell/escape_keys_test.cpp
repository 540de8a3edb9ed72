#include "cli/commands/shell/escape_keys.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(EscapeKeys, a_tilde_is_special_only_at_the_beginning_of_a_line) {
  EscapeKeys keys;
  EXPECT_EQ(keys.filter("a~.\r~/bin\r~~.\r~"), "a~.\r~/bin\r~.\r");
  EXPECT_FALSE(keys.has_left());
  EXPECT_EQ(keys.filter(".more"), "");
  EXPECT_TRUE(keys.has_left());
}

}  // namespace
}  // namespace p2p
