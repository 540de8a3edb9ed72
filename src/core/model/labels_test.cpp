#include "model/labels.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(Labels, keys_and_values_have_no_character_that_means_something_in_a_selector) {
  EXPECT_TRUE(check_label("example.com/team", "Shop_2.a-b"));
  for (const char* key : {"", "Env", "env-", "-env", "a=b", "a b", "a*", "!a", "a\n"})
    EXPECT_FALSE(check_label_key(key)) << key;
  for (const char* value : {"", "a,b", "a*", "a=b", "a\nb", "\x1b[0m"})
    EXPECT_FALSE(check_label("env", value)) << value;
  EXPECT_FALSE(check_label("env", std::string(max_label_text + 1, 'a')));
}

TEST(Labels, only_a_limited_object_of_strings_is_read) {
  EXPECT_EQ(read_labels(Value()).value(), Labels());
  EXPECT_FALSE(read_labels(Value{{"env", 1}}));
  EXPECT_FALSE(read_labels(Value::array({"env=prod"})));
  Labels many;
  for (std::size_t i = 0; i < max_labels; ++i) many["k" + std::to_string(i)] = "v";
  EXPECT_EQ(read_labels(labels_value(many)).value(), many);
  many["more"] = "v";
  EXPECT_FALSE(read_labels(labels_value(many)));
}

}  // namespace
}  // namespace p2p
