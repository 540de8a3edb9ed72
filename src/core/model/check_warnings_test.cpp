#include "model/check_warnings.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(CheckWarnings, a_result_misleads_if_it_reads_like_a_failure_and_counts_as_healthy) {
  for (const char* result :
       {R"("DOWN")", R"("error: no database")", R"("not ready")", R"({"ok":false})", R"({"healthy":0})",
        R"({"error":"x"})", R"({"status":503})", R"({"db":"down"})", R"([false,"x"])"})
    EXPECT_TRUE(is_misleading_check(*json::parse(result))) << result;
  for (const char* result : {"null", "false", "[]", R"("unhealthy")", R"("download done, 0 failed")",
                             R"("ok, 1 failed")", R"({"error":null,"queue":0})", R"({"status":200})",
                             R"({"status":"down"})", R"({"ok":true,"level":"error"})"})
    EXPECT_FALSE(is_misleading_check(*json::parse(result))) << result;
}

TEST(CheckWarnings, a_check_flaps_while_it_has_three_recent_single_failures) {
  const auto flaps = [](std::string_view results) {
    CheckHistory history;
    for (const char result : results) history.add(result == 'F');
    return history.is_flapping();
  };
  EXPECT_TRUE(flaps(".F.F.F."));
  EXPECT_FALSE(flaps(".F.F..."));
  EXPECT_FALSE(flaps(".FFFFF.."));
  EXPECT_FALSE(flaps(".F.F.F......"));
}

}  // namespace
}  // namespace p2p
