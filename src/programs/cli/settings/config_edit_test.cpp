#include "cli/settings/config_edit.hpp"

#include <random>

#include <gtest/gtest.h>

#include "base/text/toml.hpp"

namespace p2p {
namespace {

std::string with_address(std::string_view text) {
  return with_setting(text, "node.address", Value("::")).value_or("failed");
}

TEST(ConfigEdit, a_missing_section_is_appended) {
  EXPECT_EQ(with_address("# [node]\n"), "# [node]\n\n[node]\naddress = \"::\"\n");
  EXPECT_EQ(with_address("[log]\nlevel = 'warn'"), "[log]\nlevel = 'warn'\n\n[node]\naddress = \"::\"\n");
}

TEST(ConfigEdit, a_missing_setting_is_added_in_the_style_of_its_section) {
  EXPECT_EQ(with_address("[node] # mine\r\nport = 1\r\n"),
            "[node] # mine\r\naddress = \"::\"\r\nport = 1\r\n");
  EXPECT_EQ(with_address("node = {port = 1}\n"), "node = {address = \"::\", port = 1}\n");
  EXPECT_EQ(with_address("# a\nnode.port = 1\n"), "# a\nnode.address = \"::\"\nnode.port = 1\n");
}

TEST(ConfigEdit, only_the_value_is_replaced) {
  EXPECT_EQ(with_address("[node]\naddress  =  'a#b'  # why\n"), "[node]\naddress  =  \"::\"  # why\n");
  EXPECT_EQ(with_address("[node]\naddress = [\n 'a', # ]\n]\nport = 1"),
            "[node]\naddress = \"::\"\nport = 1");
  EXPECT_EQ(with_address("\xEF\xBB\xBFnode = {id = 'é', address = 8001}"),
            "\xEF\xBB\xBFnode = {id = 'é', address = \"::\"}");
}

TEST(ConfigEdit, an_equal_value_keeps_its_spelling) {
  EXPECT_EQ(with_address("[node]\naddress='::'"), "[node]\naddress='::'");
}

TEST(ConfigEdit, a_text_that_cannot_take_the_setting_is_refused) {
  EXPECT_EQ(with_address("[node"), "failed");
  EXPECT_EQ(with_address("node = 1"), "failed");
}

TEST(ConfigEdit, any_valid_file_gets_the_setting_and_keeps_the_others) {
  const std::vector<std::string> lines{"[node]",        "[node.tags]",
                                       "[log]",         "node.port = 1",
                                       "port = 2",      "a = '''\n[node]\n'''",
                                       "address = 'é'", "node.address = \"\"",
                                       "# address = 1", "",
                                       "node = {}"};
  std::mt19937 random(33);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (auto count = random() % 6; count > 0; --count) text += lines[random() % lines.size()] + '\n';
    const Result<TomlNode> before = read_toml(text), after = read_toml(with_address(text));
    if (!before) continue;
    ASSERT_TRUE(after) << text;
    Value expected = before->to_value(),
          node = expected["node"].is_object() ? expected["node"] : Value::object();
    node.set("address", "::");
    expected.set("node", node);
    ASSERT_EQ(after->to_value(), expected) << text;
  }
}

}  // namespace
}  // namespace p2p
