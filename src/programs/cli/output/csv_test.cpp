#include "cli/output/csv.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(Csv, quotes_only_cells_that_need_it) {
  EXPECT_EQ(csv_line({"web-1", "a,b", "say \"hi\"", "two\nlines", Value(), true, Value::array({"x", "y"})}),
            "web-1,\"a,b\",\"say \"\"hi\"\"\",\"two\nlines\",,true,\"x,y\"\n");
  EXPECT_EQ(csv_line(Array(1)), "\"\"\n");
}

TEST(Csv, a_formula_stays_text_and_a_negative_number_stays_a_number) {
  EXPECT_EQ(csv_line({"=1+1", "+1", "-1", "@A1", " =1", "\uff1d1", -1, "a=b"}),
            "'=1+1,'+1,'-1,'@A1,' =1,'\uff1d1,-1,a=b\n");
  EXPECT_EQ(csv_line({"\t=1", "a;=1", "a\n=1", "a\n\tb"}), "\"'\t'=1\",\"a;'=1\",\"a\n'=1\",\"a\n\tb\"\n");
  EXPECT_EQ(csv_line({"a;\"=1"}), "\"a;'\"\"=1\"\n");
  EXPECT_EQ(csv_line({Value::array({"=1"}), Value{{"=k", 1}}}), "'=1,'=k=1\n");
}

TEST(Csv, has_no_control_characters_for_the_terminal) {
  EXPECT_EQ(csv_line({"\x1b[2J\r", 1}).find_first_of("\x1b\r"), std::string::npos);
}

TEST(Csv, a_list_has_all_columns_with_exact_values) {
  static constexpr Column columns[] = {{.title = "NAME", .member = "name", .min_width = 2},
                                       {.title = "SIZE", .member = "size", .cell = Cell::bytes},
                                       {.title = "KEYS", .member = "keys", .cell = Cell::count},
                                       {.title = "ADDRESS", .member = "", .cell = Cell::address},
                                       {.title = "SEEN", .member = "seen", .cell = Cell::ago, .wide = true}};
  const ListLayout layout{
      .member = "rows", .command = "rows", .columns = columns, .row_note = [](const Value&) {
        return std::string("full");
      }};
  const Value row{
      {"name", "data"}, {"size", 1536}, {"keys", Value::array({1, 2})}, {"seen", "2026-11-22T05:52:35Z"}};
  EXPECT_EQ(csv_heading(layout), "NAME,SIZE,KEYS,ADDRESS,SEEN,NOTE\n");
  EXPECT_EQ(csv_rows(layout, Value::array({row})), "data,1536,2,,2026-11-22T05:52:35Z,full\n");
}

}  // namespace
}  // namespace p2p
