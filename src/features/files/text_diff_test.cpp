#include "files/text_diff.hpp"

#include <random>
#include <sstream>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(UnifiedDiff, distant_changes_get_hunks_of_their_own) {
  EXPECT_EQ(unified_diff("a\n2\n3\n4\n5\n6\n7\n8\nb\n", "A\n2\n3\n4\n5\n6\n7\n8\nb"),
            "@@ -1,4 +1,4 @@\n-a\n+A\n 2\n 3\n 4\n@@ -6,4 +6,4 @@\n 6\n 7\n 8\n-b\n+b\n\\ No newline at end "
            "of file\n");
  EXPECT_EQ(unified_diff("", "a\n"), "@@ -0,0 +1,1 @@\n+a\n");
  EXPECT_EQ(unified_diff("a", std::string(1, '\0')), "Binary contents differ.\n");
}

/// Every line has two bytes.
std::string patched_text(const std::string& before, const std::string& diff) {
  std::string after;
  std::size_t at = 0;
  std::istringstream lines(diff);
  for (std::string line; std::getline(lines, line);) {
    if (line[0] == '@') {
      const std::size_t begin = 2 * (std::max<std::size_t>(std::stoul(line.substr(4)), 1) - 1);
      after += before.substr(at, begin - at);
      at = begin;
      continue;
    }
    if (line[0] != '-') after += line.substr(1) + '\n';
    if (line[0] == '+') continue;
    EXPECT_EQ(before.at(at), line[1]);
    at += 2;
  }
  return after + before.substr(at);
}

TEST(UnifiedDiff, applying_it_gives_the_new_text) {
  for (unsigned seed = 0; seed < 500; ++seed) {
    std::mt19937 random(seed);
    std::string before, after;
    for (std::size_t lines = seed == 0 ? 20'000 : random() % 60; lines > 0; --lines) {
      const std::string line{static_cast<char>('a' + (random() % 5)), '\n'};
      if (random() % 10 != 0) before += line;
      if (random() % 10 != 0) after += line;
    }
    ASSERT_EQ(patched_text(before, unified_diff(before, after)), after) << seed;
  }
}

}  // namespace
}  // namespace p2p
