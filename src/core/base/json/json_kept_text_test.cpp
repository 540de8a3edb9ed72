// Documents that stay text inside their Value.
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "base/json/json_parts.hpp"

namespace p2p::json {
namespace {

Value kept(std::string_view text, std::size_t levels = no_levels) { return parse(text, {}, levels).value(); }

TEST(JsonKeptText, is_written_as_it_came_but_without_white_space) {
  const Value value = kept(" {\r\n \"a b\" : [ 1e3 , -0, \"\\u00e9 \\\" \" ],\t\"a b\": 1.50 }\n");
  EXPECT_TRUE(value.is_object());
  EXPECT_EQ(dump(value), R"({"a b":[1e3,-0,"\u00e9 \" "],"a b":1.50})");
}

TEST(JsonKeptText, begins_below_the_levels_that_are_built) {
  const Value value = kept(R"({"n":1,"list":[[1],{"x":[2]}],"none":[ ],"last":{"y":"z"}})", 1);
  EXPECT_EQ(kept_text(value), "");
  EXPECT_EQ(value["n"], Value(1));
  EXPECT_EQ(kept_text(value["list"]), R"([[1],{"x":[2]}])");
  EXPECT_EQ(value["none"], Value::array());
  EXPECT_EQ(kept_text(value["last"]), R"({"y":"z"})");
  EXPECT_EQ(kept_text(with_top_built(kept("[[1],[[2]]]")).value()[1]), "[[2]]");
  EXPECT_EQ(kept_text(kept("[[1],[[2]]]", 2)[1][0]), "[2]");
}

TEST(JsonKeptText, a_long_string_with_escapes_is_kept_too) {
  const std::string line(300, 'x'), text = '"' + line + "\\n\"";
  const Value value = kept(text);
  EXPECT_TRUE(value.is_string());
  EXPECT_EQ(kept_text(value), text);
  EXPECT_EQ(value.as_string(), line + '\n');
}

TEST(JsonKeptText, is_validated_under_the_same_limits_as_what_is_built) {
  const Limits limits{.depth = 3, .values = 6, .string = 8, .number = 24};
  for (const char* text : {"[[1,]]",
                           "[[01]]",
                           "[[1 2]]",
                           "[[tru]]",
                           "[[truex]]",
                           "[[1.e1]]",
                           "[[1e]]",
                           "[[-]]",
                           "[[1\"a\"]]",
                           "[[\"a\"1]]",
                           "[{\"a\"}]",
                           "[{\"a\":1,}]",
                           "[[1}]",
                           "[[1]]]",
                           "[[\"\\x\"]]",
                           "[[\"\\ud800\"]]",
                           "[[\"\\udc00\\ud800\"]]",
                           "[[\"\xff\"]]",
                           "[[\"\n\"]]",
                           "[[9223372036854775808]]",
                           "[[1e400]]",
                           "[[[[1]]]]",
                           "[[1,2,3,4,5]]",
                           "[[\"123456789\"]]",
                           "[{\"123456789\":1}]",
                           "[[0.12345678901234567890123]]"}) {
    const auto as_text = parse(text, limits, no_levels), built = parse(text, limits);
    ASSERT_FALSE(as_text.has_value()) << text;
    ASSERT_FALSE(built.has_value()) << text;
    EXPECT_EQ(as_text.error().message(), built.error().message());
  }
}

TEST(JsonKeptText, reads_like_any_value) {
  const std::string text = R"({"a":[1,{"b":null}],"c":2,"c":"d"})";
  EXPECT_EQ(kept(text).size(), 2U);
  EXPECT_EQ(kept(text)["a"][0], Value(1));
  EXPECT_EQ(*kept(text).find("c"), Value("d"));
  EXPECT_EQ(kept("[7,8]")[1], Value(8));
  EXPECT_EQ(kept(text), parse(text).value());
  EXPECT_NE(kept(text), kept(R"({"a":1})"));
  EXPECT_EQ(kept("[1,[2]]").to_json(1), "[\n 1,\n [\n  2\n ]\n]");
  EXPECT_THROW((void)kept(text).as_array(), Error);
}

TEST(JsonKeptText, a_change_is_written_and_leaves_copies_alone) {
  Value value = kept(R"({"a":1e0})");
  const Value before = value;
  const Object& members = value.as_object();
  const Value after_reading = value;
  value.set("b", 2);
  EXPECT_EQ(members.size(), 2U) << "a reference stays valid";
  EXPECT_EQ(dump(value), R"({"a":1.0,"b":2})");
  EXPECT_EQ(dump(before), R"({"a":1e0})");
  EXPECT_EQ(dump(after_reading), R"({"a":1.0})");
  EXPECT_EQ(dump(kept("[1]").push_back(2)), "[1,2]");
}

TEST(JsonKeptText, several_threads_may_be_the_first_to_read_it) {
  for (int round = 0; round < 200; ++round) {
    const Value value = kept(R"([{"a":1},{"a":2}])");
    std::vector<const Value*> seen(3);
    {
      std::vector<std::jthread> threads;
      for (const Value*& item : seen)
        threads.emplace_back([&] {
          EXPECT_EQ(dump(Value(value)), R"([{"a":1},{"a":2}])");
          item = &value[1]["a"];
        });
    }
    EXPECT_EQ(seen, std::vector(3, &value[1]["a"]));
  }
}

TEST(JsonKeptText, a_service_gets_one_spelling_whether_it_has_read_it_or_not) {
  EXPECT_EQ(kept(R"({"a":[1e0,"\u0041",{"b":1,"b":2}]})", 1).to_json(), R"({"a":[1.0,"A",{"b":2}]})");
}

TEST(JsonKeptText, a_member_is_found_without_building) {
  const std::string_view text = R"({"a":{"x":1},"s":"\"x\":2,","x":3,"k\"":[4,5],"\u0078":6})";
  EXPECT_EQ(member_text(text, "a"), R"({"x":1})");
  EXPECT_EQ(member_text(text, "k\""), "[4,5]");
  EXPECT_EQ(member_text(text, "x"), "6");
  EXPECT_EQ(member_text(text, "y"), "");
}

}  // namespace
}  // namespace p2p::json
