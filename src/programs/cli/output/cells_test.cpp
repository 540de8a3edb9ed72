#include "cli/output/cells.hpp"

#include <gtest/gtest.h>

#include "cli/golden_test.hpp"

namespace p2p {
namespace {

TEST(Cells, numbers_are_shown_with_units) {
  EXPECT_EQ(cell_text(Cell::percent, 12.5, test::page_time), "12%");
  EXPECT_EQ(cell_text(Cell::percent, 0, test::page_time), "0%");
  EXPECT_EQ(cell_text(Cell::milliseconds, 0.44, test::page_time), "0.4 ms");
  EXPECT_EQ(cell_text(Cell::milliseconds, 12.3, test::page_time), "12 ms");
  EXPECT_EQ(cell_text(Cell::milliseconds, 3100, test::page_time), "3.1 s");
  EXPECT_EQ(cell_text(Cell::duration, 60000, test::page_time), "1m");
  EXPECT_EQ(cell_text(Cell::duration, 1500, test::page_time), "1500ms") << "a setting is shown exactly";
  EXPECT_EQ(cell_text(Cell::duration, 0, test::page_time), "-") << "no cached result has no age";
  EXPECT_EQ(cell_text(Cell::bytes, 1536, test::page_time), "1.5 KiB");
  EXPECT_EQ(cell_text(Cell::bytes, 100, test::page_time), "100 B");
  EXPECT_EQ(cell_text(Cell::count, Value::array({1, 2}), test::page_time), "2");
  EXPECT_EQ(cell_text(Cell::count, 7, test::page_time), "7");
  EXPECT_EQ(cell_text(Cell::method, "system/ping", test::page_time), "system.ping");
}

TEST(Cells, durations_are_rounded_to_whole_units) {
  using namespace std::chrono_literals;
  EXPECT_EQ(text_of_duration(999ms), "999ms");
  EXPECT_EQ(text_of_duration(1499ms), "1s");
  EXPECT_EQ(text_of_duration(119'499ms), "119s");
  EXPECT_EQ(text_of_duration(119'500ms), "2m");
  EXPECT_EQ(text_of_duration(119min + 29s), "119m");
  EXPECT_EQ(text_of_duration(119min + 30s), "2h");
  EXPECT_EQ(text_of_duration(24h - 5s), "24h") << "a token of a day that was shown a moment later";
  EXPECT_EQ(text_of_duration(47h + 30min), "2d");
  EXPECT_EQ(text_of_duration(24h * 12), "12d");
}

TEST(Cells, an_error_is_one_line_with_its_position) {
  EXPECT_EQ(text_of_reason(Value()), "");
  EXPECT_EQ(text_of_reason("expected ;\nmore"), "expected ;");
  EXPECT_EQ(text_of_reason(Value{{"step", "compile"},
                                 {"file", "a/main.cpp"},
                                 {"line", 3},
                                 {"column", 7},
                                 {"message", "no \x1b[31m\nmore"}}),
            "compile: a/main.cpp:3:7: no \\u001b[31m");
  EXPECT_EQ(text_of_reason(Value{{"step", "load"}, {"message", "no ABI"}}), "load: no ABI");
}

TEST(Cells, times_are_shown_relative_to_now) {
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-22T11:59:59.200Z", test::page_time), "now");
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-22T11:59:26.000Z", test::page_time), "34s ago");
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-22T11:50:00.000Z", test::page_time), "10m ago");
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-22T09:00:00.000Z", test::page_time), "3h ago");
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-10T12:00:00.000Z", test::page_time), "12d ago");
  EXPECT_EQ(cell_text(Cell::ago, "2026-11-22T12:00:09.000Z", test::page_time), "now")
      << "another node's clock may be ahead";
  EXPECT_EQ(cell_text(Cell::age, "2026-11-22T11:59:19.000Z", test::page_time), "41s");
  EXPECT_EQ(cell_text(Cell::ago, "yesterday", test::page_time), "-");
}

TEST(Cells, absent_or_unexpected_values_are_shown_as_a_dash) {
  for (const Cell cell : {Cell::text, Cell::count, Cell::percent, Cell::milliseconds, Cell::duration,
                          Cell::ago, Cell::age, Cell::bytes, Cell::address, Cell::method})
    EXPECT_EQ(cell_text(cell, Value(), test::page_time), "-");
  EXPECT_EQ(cell_text(Cell::percent, "much", test::page_time), "-");
  EXPECT_EQ(cell_text(Cell::ago, 5, test::page_time), "-");
  EXPECT_EQ(cell_text(Cell::text, "", test::page_time), "-");
  EXPECT_EQ(cell_text(Cell::address, Value{{"port", 1}}, test::page_time), "-");
}

TEST(Cells, lists_and_objects_are_joined_and_control_characters_escaped) {
  EXPECT_EQ(cell_text(Cell::text, Value::array({"a", "b", 3}), test::page_time), "a,b,3");
  EXPECT_EQ(cell_text(Cell::text, Value{{"zone", "a"}, {"n", 2}}, test::page_time), "zone=a,n=2");
  EXPECT_EQ(cell_text(Cell::text, "a\x1b[31mb\n", test::page_time), "a\\u001b[31mb\\n");
  EXPECT_EQ(cell_text(Cell::address, Value{{"address", "::1"}, {"port", 8001}}, test::page_time),
            "[::1]:8001");
}

TEST(Cells, truncation_never_splits_a_character) {
  EXPECT_EQ(cut_to("abcdef", 6), "abcdef");
  EXPECT_EQ(cut_to("abcdefg", 6), "abc...");
  EXPECT_EQ(cut_to("\xc3\xa4\xc3\xb6\xc3\xbc\xc3\x9f\xc3\xa4", 5),
            "\xc3\xa4\xc3\xb6\xc3\xbc\xc3\x9f\xc3\xa4");
  EXPECT_EQ(cut_to("\xc3\xa4\xc3\xb6\xc3\xbc\xc3\x9f\xc3\xa4", 4), "\xc3\xa4...");
  EXPECT_EQ(cut_to("abcdef", 2), "..");
  EXPECT_EQ(text_width("\xc3\xa4x"), 2U);
}

TEST(Cells, members_are_found_along_a_path) {
  const Value row{{"metadata", Value{{"version", "1"}}}};
  EXPECT_EQ(member_at(row, "metadata.version"), Value("1"));
  EXPECT_TRUE(member_at(row, "metadata.other").is_null());
  EXPECT_TRUE(member_at(row, "nothing.at.all").is_null());
  EXPECT_EQ(member_at(row, ""), row);
}

TEST(Cells, wide_characters_take_two_columns_and_combining_ones_none) {
  EXPECT_EQ(text_width("数据库"), 6U);
  EXPECT_EQ(text_width("ok 🚀"), 5U);
  EXPECT_EQ(text_width("e\u0301"), 1U);
  EXPECT_EQ(text_width("\xFF\xC3"), 2U);
  EXPECT_EQ(cut_to("数据库服务", 8), "数据...");
  EXPECT_EQ(cut_to("数据库服务", 10), "数据库服务");
}

}  // namespace
}  // namespace p2p
