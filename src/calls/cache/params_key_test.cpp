#include "cache/params_key.hpp"

#include <algorithm>
#include <optional>

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string of(const Value& value) {
  std::string text;
  append_canonical(value, text);
  return text;
}

TEST(CanonicalText, does_not_depend_on_the_order_of_members) {
  EXPECT_EQ(of({{"a", 1}, {"b", Value{{"x", 1}, {"y", 2}}}}),
            of({{"b", Value{{"y", 2}, {"x", 1}}}, {"a", 1}}));
}

TEST(CanonicalText, is_the_same_for_every_spelling_of_a_number) {
  EXPECT_EQ(of(1), of(1.0));
  EXPECT_EQ(of(0), of(-0.0));
  EXPECT_NE(of(9'223'372'036'854'775'807), of(9'223'372'036'854'775'808.0));
}

TEST(CanonicalText, differs_for_different_values) {
  const std::vector<Value> values = {nullptr,
                                     true,
                                     false,
                                     0,
                                     1,
                                     1.5,
                                     "",
                                     "1",
                                     "a",
                                     Value::array(),
                                     Value::object(),
                                     Value::array({1, 2}),
                                     Value::array({2, 1}),
                                     Value::array({Value::array({1}), 2}),
                                     Value::array({Value::array({1, 2})}),
                                     Value::array({"ab", "c"}),
                                     Value::array({"a", "bc"}),
                                     Value{{"a", 1}},
                                     Value{{"a", nullptr}},
                                     Value{{"a", "b"}, {"c", "d"}},
                                     Value{{"a", "bcd"}}};
  std::vector<std::string> texts;
  for (const Value& value : values) texts.push_back(of(value));
  std::ranges::sort(texts);
  EXPECT_EQ(std::ranges::adjacent_find(texts), texts.end());
}

class ParamsKeyTest : public testing::Test {
 protected:
  static Parameter parameter(std::string name) {
    Parameter made;
    made.name = std::move(name);
    return made;
  }
  ParamsKeyTest() {
    std::vector<Parameter> declared{parameter("text"), parameter("times"), parameter("tags")};
    declared[1].has_fallback = true;
    declared[1].fallback = 2;
    declared[2].optional = true;
    key.emplace(declared);
  }
  [[nodiscard]] std::string text(const Value& params) const {
    std::string out;
    key->append(params, out);
    return out;
  }
  std::optional<ParamsKey> key;
};

TEST_F(ParamsKeyTest, omitted_defaults_and_another_order_give_the_same_key) {
  EXPECT_EQ(text({{"text", "x"}}), text({{"times", 2}, {"text", "x"}}));
  EXPECT_EQ(text({{"text", "x"}}), text({{"tags", nullptr}, {"text", "x"}, {"times", 2}}));
  EXPECT_NE(text({{"text", "x"}}), text({{"text", "x"}, {"times", 3}}));
}

TEST_F(ParamsKeyTest, invalid_parameters_never_share_the_key_of_a_valid_call) {
  EXPECT_NE(text({}), text({{"text", nullptr}})) << "one is missing, the other may be a document";
  EXPECT_NE(text({{"text", "x"}}), text({{"text", "x"}, {"tiems", 3}}));
  EXPECT_EQ(text(Value()), text(Value::object()));
}

}  // namespace
}  // namespace p2p
