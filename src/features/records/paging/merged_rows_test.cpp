#include "records/paging/merged_rows.hpp"

#include <gmock/gmock.h>

namespace p2p {
namespace {

using testing::ElementsAre;

Value row(int ms, const char* position) { return {{"ms", ms}, {"position", position}}; }

std::vector<std::string> positions(MergedRows& merged) {
  std::vector<std::string> texts;
  for (const Value& row : merged.take()) texts.push_back(row["position"].as_string());
  return texts;
}

TEST(MergedRows, rows_of_all_nodes_have_one_order_however_they_arrive) {
  const RowOrder slowest_first("-ms");
  MergedRows merged(slowest_first, 3), other_way(slowest_first, 3);
  const Array a{row(9, "a1"), row(5, "a2")}, b{row(7, "b1"), row(5, "b2"), row(1, "b3")};
  merged.add("a", a);
  merged.add("b", b);
  other_way.add("b", b);
  other_way.add("a", a);
  EXPECT_EQ(merged.end()->text(), R"([{"ms":5},"a","a2"])");
  EXPECT_THAT(positions(merged), ElementsAre("a1", "b1", "a2"));
  EXPECT_THAT(positions(other_way), ElementsAre("a1", "b1", "a2"));
}

TEST(MergedRows, a_page_that_is_not_full_is_the_last) {
  MergedRows merged(RowOrder("ms"), 3);
  merged.add("a", {row(1, "a1")});
  merged.add("b", {});
  EXPECT_EQ(merged.end(), std::nullopt);
}

}  // namespace
}  // namespace p2p
