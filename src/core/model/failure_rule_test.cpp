#include "model/failure_rule.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(FailureRule, a_member_that_is_true_not_0_and_not_empty_means_failure) {
  for (const Value& set :
       {Value(true), Value(3), Value(0.5), Value("disk full"), Value::array({0}), Value{{"a", 1}}}) {
    EXPECT_TRUE(means_failure("error", Value{{"error", set}})) << set.to_json();
    EXPECT_FALSE(means_failure("!error", Value{{"error", set}})) << set.to_json();
  }
  for (const Value& unset :
       {Value(), Value(false), Value(0), Value(0.0), Value(""), Value::array(), Value::object()}) {
    EXPECT_FALSE(means_failure("error", Value{{"error", unset}})) << unset.to_json();
    EXPECT_TRUE(means_failure("!error", Value{{"error", unset}})) << unset.to_json();
  }
}

TEST(FailureRule, a_result_that_is_kept_as_text_is_judged_alike_and_stays_text) {
  const std::string long_text = '"' + std::string(300, 'x') + "\\n\"";
  for (const std::string member : {"true", "false", "null", "0", "-0", "0.00", "0e5", "10", "-0.5", "1e-9",
                                   "\"\"", "\"0\"", "[ ]", "[0]", "{ }", R"({"a":0})", long_text.c_str()}) {
    const std::string text = R"({"rows":[{"error":true}],"error":)" + member + "}";
    const bool expected = means_failure("error", json::parse(text).value());
    const Value result = json::parse(text, {}, json::no_levels).value();
    EXPECT_EQ(means_failure("error", result), expected) << member;
    EXPECT_EQ(means_failure("!error", result), !expected) << member;
    EXPECT_EQ(means_failure("error", json::parse(text, {}, 1).value()), expected) << member;
    EXPECT_FALSE(means_failure("!other", result));
    EXPECT_NE(json::kept_text(result), "");
  }
}

TEST(FailureRule, a_result_without_the_member_means_success) {
  for (const Value& result :
       {Value{{"other", false}}, Value(), Value(false), Value("error"), Value::array({false})})
    for (const char* rule : {"error", "!error"})
      EXPECT_FALSE(means_failure(rule, result)) << result.to_json();
}

}  // namespace
}  // namespace p2p
