#include "model/selection.hpp"

#include <gtest/gtest.h>

#include "model/rule.hpp"

namespace p2p {
namespace {

TEST(Selection, without_a_name_or_a_label_it_is_refused_and_selects_nothing) {
  for (const char* text : {"{}", R"({"nodes":null,"labels":[]})", R"({"nodes":["!db-1"]})"}) {
    const Selection selection = from_request<Selection>(Value::from_json(text)).value();
    EXPECT_FALSE(selection.check()) << text;
    EXPECT_FALSE(selection.selects({"web-1"})) << text;
  }
}

TEST(Selection, sorting_makes_its_text_independent_of_the_order) {
  Selection selection{{"web-*", "!web-2"}, {"team=shop", "env=p*"}};
  selection.sort();
  EXPECT_EQ(selection.text(), "--node '!web-2,web-*' --label env=p* --label team=shop");
}

TEST(Selection, it_may_be_as_long_as_the_rule_with_which_release_1_3_0_reads_it) {
  for (std::size_t size = 1005; size < 1020; ++size) {
    const Selection selection{{std::string(size, 'a'), "b"}, {"c=d"}};
    EXPECT_EQ(selection.check().has_value(),
              ("logs  " + selection.nodes[0] + ",b c=d ").size() <= Rule::max_bytes)
        << size;
  }
}

}  // namespace
}  // namespace p2p
