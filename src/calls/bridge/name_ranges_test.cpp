#include "bridge/name_ranges.hpp"

#include <random>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

namespace p2p {
namespace {

using testing::HasSubstr;

std::string expanded(std::string_view pattern) {
  const auto names = expand_ranges(pattern, 100);
  return names ? fmt::format("{}", fmt::join(*names, " ")) : "refused: " + names.error().message();
}

TEST(NameRanges, the_ranges_of_pdsh_and_ansible_become_names) {
  EXPECT_EQ(expanded("web-[8-11]"), "web-8 web-9 web-10 web-11");
  EXPECT_EQ(expanded("web-[08-10]"), "web-08 web-09 web-10");
  EXPECT_EQ(expanded("web0[1:3]"), "web01 web02 web03");
  EXPECT_EQ(expanded("web[1..3]"), "web1 web2 web3");
  EXPECT_EQ(expanded("web-[1,3, 10-11]"), "web-1 web-3 web-10 web-11");
  EXPECT_EQ(expanded("r[1:2]n[9-10]-*"), "r1n9-* r1n10-* r2n9-* r2n10-*");
  EXPECT_EQ(expanded("db-[a:c]"), "db-[a-c]");
}

TEST(NameRanges, globs_keep_their_meaning) {
  for (const char* glob :
       {"web", "web-*", "web-[12]", "web-[1-3]", "web-[13-5]", "web-[1-35-7]", "web-[a-c]", "web-[!1-3]",
        "web-[!1,3]", "web-[0-9.]", "web-[[:digit:]]", "web-[", "web-]", "web-[]", ""})
    EXPECT_EQ(expanded(glob), glob);
}

TEST(NameRanges, what_could_be_misread_is_refused) {
  EXPECT_THAT(expanded("web-[1-35]"), HasSubstr("write [1:35] for the range of numbers, or [1-3,5]"));
  EXPECT_THAT(expanded("web-[10-1]"), HasSubstr("descending"));
  EXPECT_THAT(expanded("web-[!1-10]"), HasSubstr("negated"));
  for (const char* range : {"web[1:9:2]", "web[1:]", "web[1,]", "web[1-99999999999]"})
    EXPECT_THAT(expanded(range), HasSubstr("invalid range")) << range;
  for (const char* range : {"web[0:100]", "web[1-999999999]", "[1:10][0:10]"})
    EXPECT_THAT(expanded(range), HasSubstr("too many")) << range;
}

TEST(NameRanges, a_range_has_each_of_its_numbers_once) {
  std::minstd_rand random(1);
  for (int i = 0; i < 1000; ++i) {
    const std::size_t first = random() % 200, last = first + random() % 100;
    const auto names = expand_ranges(fmt::format("n[{}:{}]", first, last), 100);
    ASSERT_TRUE(names);
    ASSERT_EQ(names->size(), last - first + 1);
    for (std::size_t at = 0; at < names->size(); ++at)
      ASSERT_EQ((*names)[at], fmt::format("n{}", first + at));
  }
}

}  // namespace
}  // namespace p2p
