#include "cli/commands/client/console.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Words = std::vector<std::string>;

TEST(Console, splits_a_line_like_a_shell) {
  EXPECT_EQ(*split_line(""), Words());
  EXPECT_EQ(*split_line("  nodes \t -o json\r"), (Words{"nodes", "-o", "json"}));
  EXPECT_EQ(*split_line(R"(call a.b text='two words' "and \"more\"" x\ y)"),
            (Words{"call", "a.b", "text=two words", "and \"more\"", "x y"}));
  EXPECT_EQ(*split_line(R"(call a.b -d '{"a":"\n"}' '')"), (Words{"call", "a.b", "-d", R"({"a":"\n"})", ""}));
}

TEST(Console, refuses_an_unterminated_quote) {
  EXPECT_EQ(split_line("call 'a").error().message(), "missing closing '");
  EXPECT_FALSE(split_line("call \"a"));
}

}  // namespace
}  // namespace p2p
