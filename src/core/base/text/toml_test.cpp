#include "base/text/toml.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TomlNode root_of(std::string_view text) {
  Result<TomlNode> root = read_toml(text);
  EXPECT_TRUE(root) << root.error().message();
  return root ? *std::move(root) : TomlNode{};
}

std::string refused(std::string_view text, const TomlLimits& limits = {}) {
  const Result<TomlNode> root = read_toml(text, limits);
  EXPECT_FALSE(root) << text;
  return root ? "" : root.error().message();
}

std::string repeated(std::string_view part, std::size_t times) {
  std::string all;
  for (std::size_t i = 0; i < times; ++i) all += part;
  return all;
}

TEST(Toml, values_of_every_kind_become_json) {
  const TomlNode root = root_of(R"(
text = "a\u00e9"
whole = -7
part = 0.5
flag = true
list = [1, "two", [false]]
table = { a = 1, b.c = "d" }
)");
  EXPECT_EQ(json::dump(root.to_value()),
            R"({"text":"aé","whole":-7,"part":0.5,"flag":true,"list":[1,"two",[false]],)"
            R"("table":{"a":1,"b":{"c":"d"}}})");
}

TEST(Toml, keys_and_values_have_their_positions) {
  const TomlNode root =
      root_of("[http]\nmax_body = \"1MiB\"\n\n[node]\n  tags = { zone = \"a\" }\nx.y = 1\n");
  const TomlNode* body = root.find("http")->find("max_body");
  EXPECT_EQ(body->key_position, (TomlPosition{2, 1}));
  EXPECT_EQ(body->value_position, (TomlPosition{2, 12}));
  const TomlNode* zone = root.find("node")->find("tags")->find("zone");
  EXPECT_EQ(zone->key_position, (TomlPosition{5, 12}));
  EXPECT_EQ(zone->value_position, (TomlPosition{5, 19}));
  EXPECT_EQ(root.find("node")->find("x")->find("y")->key_position, (TomlPosition{6, 3}));
}

TEST(Toml, members_come_in_the_order_of_the_text) {
  EXPECT_EQ(json::dump(root_of("b = 1\nc = 2\na = 3").to_value()), R"({"b":1,"c":2,"a":3})");
}

TEST(Toml, values_without_json_form_are_marked_with_their_kind) {
  EXPECT_EQ(root_of("at = 1979-05-27").find("at")->unsupported, "a date or time");
  EXPECT_EQ(root_of("at = 07:32:00").find("at")->unsupported, "a date or time");
  EXPECT_EQ(root_of("n = inf").find("n")->unsupported, "a number that is not finite");
  EXPECT_EQ(root_of("n = [1, nan]").find("n")->unsupported, "a number that is not finite");
}

TEST(Toml, an_error_has_line_column_and_plain_words) {
  EXPECT_EQ(refused("a = 1\nb = = 2"), "2:5: expected a value here; strings need quotes");
  EXPECT_EQ(refused("level = debug"), "1:9: expected a value here; strings need quotes");
  EXPECT_EQ(refused("a=1\na=2"), "2:3: in a key-value pair: cannot redefine existing integer 'a'");
  EXPECT_EQ(refused("[http"), "1:6: the file ends inside a table header");
  EXPECT_TRUE(refused("a = [1,").ends_with("the file ends inside an array"));
  EXPECT_EQ(refused("a = 30s"), "1:7: in a decimal integer: expected digit, saw 's'");
  const Result<TomlNode> root = read_toml("\n\n x");
  EXPECT_EQ(root.error().code(), Errc::parse_error);
  EXPECT_EQ(root.error().detail()["line"].as_int(), 3);
}

TEST(Toml, another_encoding_is_refused_by_its_name_and_a_byte_order_mark_is_skipped) {
  EXPECT_EQ(refused("a = 1\nb = \"\xC3\xA9\xff\""),
            "2:7: the file is not UTF-8 text (byte 14 is 0xFF); convert it: iconv -f WINDOWS-1252 -t UTF-8");
  EXPECT_EQ(refused(std::string_view("\xFF\xFE"
                                     "a\0=\0"
                                     "1\0",
                                     8)),
            "1:1: the file is UTF-16 text; save it as UTF-8");
  EXPECT_TRUE(
      read_toml("\xEF\xBB\xBF"
                "a = 1"));
}

TEST(Toml, texts_that_confuse_the_parser_are_refused_too) {
  EXPECT_NE(refused("[.onfig]"), "");
  EXPECT_NE(refused("[[.a]]"), "");
  EXPECT_NE(refused("a\u00e9 = 1"), "");
  EXPECT_NE(refused("a = 1 \u00e9"), "");
}

TEST(Toml, a_text_over_the_maximum_length_is_not_parsed) {
  EXPECT_EQ(refused("abc = 1", {.bytes = 6}), "1:1: the file is over 6 bytes");
  EXPECT_TRUE(read_toml("abc = 1", {.bytes = 7}));
}

TEST(Toml, nesting_is_limited) {
  EXPECT_TRUE(read_toml("a = " + repeated("[", 12) + repeated("]", 12)));
  EXPECT_NE(refused("a = " + repeated("[", 100'000)), "");
  EXPECT_NE(refused("a = " + repeated("{b = ", 100'000)), "");
}

TEST(Toml, a_key_with_many_parts_does_not_overflow_the_stack) {
  EXPECT_TRUE(read_toml(repeated("a.", 1000) + "a = 1"));
  EXPECT_EQ(refused("x = 1\n" + repeated("a.", 400'000) + "a = 1"),
            "2:1: too many dots in one line (the limit is 2000); split it into several lines");
  EXPECT_EQ(refused("[" + repeated("a.", 400'000) + "a]"),
            "1:1: too many dots in one line (the limit is 2000); split it into several lines");
  std::string deepest = "b = 1";  // the deepest document that both limits permit
  for (int i = 0; i < 7; ++i) deepest = repeated("a.", 1990) + "a = [\n{" + deepest + "}\n]";
  EXPECT_TRUE(read_toml(deepest)) << refused(deepest);
}

TEST(Toml, an_empty_text_is_an_empty_table) {
  EXPECT_TRUE(root_of("").is_table);
  EXPECT_EQ(root_of("# nothing\n").to_value(), Value::object());
}

TEST(Toml, a_printed_document_reads_back_equal) {
  const Value document{{"text", "q\"\\\n\t\x7f é"},
                       {"bare-key_1", 5},
                       {"a b", 0.25},
                       {"list", Value::array({1, "x", true})},
                       {"table", Value{{"k", "v"}}},
                       {"empty", Value::object()}};
  EXPECT_EQ(root_of("all = " + toml_text(document)).find("all")->to_value(), document) << toml_text(document);
  EXPECT_EQ(toml_text(Value{{"zone", "a"}}), R"({ zone = "a" })");
  EXPECT_EQ(toml_text(Value::array({"a", 1})), R"(["a", 1])");
}

}  // namespace
}  // namespace p2p
