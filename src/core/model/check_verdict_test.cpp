#include "model/check_verdict.hpp"

#include <gtest/gtest.h>

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(CheckVerdict, follows_the_examples_that_the_test_kits_share) {
  const Result<Value> examples = json::parse(read_text(P2P_CHECK_VERDICTS));
  ASSERT_TRUE(examples);
  for (const auto& [name, verdict] : {std::pair{"unhealthy", CheckVerdict::unhealthy},
                                      {"warning", CheckVerdict::warning},
                                      {"healthy", CheckVerdict::healthy}})
    for (const Value& result : (*examples)[name].as_array())
      EXPECT_EQ(verdict_of_check(result), verdict) << json::dump(result);
}

TEST(CheckVerdict, knows_the_failures_of_the_previous_release) {
  for (const char* result : {"false", R"("Unhealthy")", R"({"healthy":false})", R"({"status":"unhealthy"})"})
    EXPECT_TRUE(is_plain_check_failure(*json::parse(result))) << result;
  for (const char* result : {R"("down")", R"({"ok":false})", R"({"status":"error"})"})
    EXPECT_FALSE(is_plain_check_failure(*json::parse(result))) << result;
}

}  // namespace
}  // namespace p2p
