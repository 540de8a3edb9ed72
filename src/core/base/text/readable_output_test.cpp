#include "base/text/readable_output.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(ReadableOutput, colours_titles_and_links_are_removed_and_their_text_stays) {
  EXPECT_EQ(without_terminal_codes("\x1b[1;31mERROR\x1b(B\x1b[m:\tno\x1b[?25l\r"), "ERROR:\tno");
  EXPECT_EQ(without_terminal_codes("\x1b]0;title\ahere \x1b]8;;file:///a\x1b\\a\x1b]8;;\x1b\\"), "here a");
}

TEST(ReadableOutput, an_incomplete_sequence_swallows_no_text) {
  for (const char* line : {"a\x1b", "a\x1b[31", "\x1b]the rest of the line"})
    EXPECT_EQ(without_terminal_codes(line), line);
}

TEST(ReadableOutput, tabs_keep_their_columns) {
  EXPECT_EQ(with_expanded_tabs("\tat"), "        at");
  EXPECT_EQ(with_expanded_tabs("äb\tc\td"), "äb      c       d");
}

}  // namespace
}  // namespace p2p
