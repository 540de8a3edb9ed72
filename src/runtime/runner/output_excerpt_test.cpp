#include "runner/output_excerpt.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

using testing::EndsWith;
using testing::StartsWith;

void add_numbered(OutputExcerpt& excerpt, const std::string& text, int count) {
  for (int i = 1; i <= count; ++i) excerpt.add(text + std::to_string(i) + '\n');
}

TEST(OutputExcerpt, short_output_is_shown_whole) {
  OutputExcerpt excerpt;
  for (const char* line : {"a\n", "\n", "b\n", "b\n", " c\n"}) excerpt.add(line);
  EXPECT_EQ(excerpt.text(), "a\nb\n c\n");
}

TEST(OutputExcerpt, a_trace_after_a_banner_is_shown_with_its_start_and_its_last_cause) {
  OutputExcerpt excerpt;
  add_numbered(excerpt, "banner ", 30);
  excerpt.add("Exception: no start\n");
  add_numbered(excerpt, "\tat a", 40);
  excerpt.add("Caused by: no database\n");
  add_numbered(excerpt, "\tat b", 40);
  excerpt.add("Caused by: no route\n");
  add_numbered(excerpt, "\tat c", 40);
  EXPECT_THAT(
      excerpt.text(),
      StartsWith("... 29 lines left out ...\nbanner 30\nException: no start\n\tat a1\n\tat a2\n\tat a3\n"
                 "\tat a4\n... 77 lines left out ...\nCaused by: no route\n\tat c1\n\tat c2\n"
                 "... 28 lines left out ...\n\tat c31\n"));
  EXPECT_THAT(excerpt.text(), EndsWith("\tat c40\n"));
}

TEST(OutputExcerpt, a_later_trace_replaces_an_earlier_one_and_an_old_one_is_not_shown) {
  OutputExcerpt excerpt;
  for (const char* error : {"first\n", "second\n"}) {
    add_numbered(excerpt, "request ", 20);
    excerpt.add(error);
    add_numbered(excerpt, "  at ", 20);
  }
  EXPECT_THAT(excerpt.text(), StartsWith("... 60 lines left out ...\nrequest 20\nsecond\n"));
  add_numbered(excerpt, "request ", 1000);
  EXPECT_THAT(excerpt.text(), StartsWith("... 1072 lines left out ...\nrequest 991\n"));
}

}  // namespace
}  // namespace p2p
