#include "cli/commands/self_test/report.hpp"

#include "base/json/json.hpp"
#include "cli/golden_test.hpp"

namespace p2p {
namespace {

const SelfTestCheck check{"api", "an invalid token is rejected", nullptr};

std::vector<SelfTestResult> results() {
  return {self_test_result(check, {}, std::chrono::milliseconds(420)),
          self_test_result(check, expect(false, "a\x1b[2Jb"), std::chrono::seconds(1)),
          self_test_result(check, skip_check("there is no compiler"), {})};
}

TEST(SelfTestReport, has_a_line_for_each_check_with_the_actual_value_of_a_failed_one) {
  const test::KeptTerminal terminal;
  std::string text;
  for (const SelfTestResult& result : results()) text += self_test_line(result, terminal);
  const std::string name = "an invalid token is rejected                       ";
  EXPECT_EQ(text, "  ok    api        " + name + "  0.42 s\n" + "  FAIL  api        " + name +
                      "  1.00 s\n        found a\\u001b[2Jb\n" + "  skip  api        " + name +
                      "  0.00 s\n        there is no compiler\n");
}

TEST(SelfTestReport, counts_passed_and_failed_checks) {
  EXPECT_EQ(self_test_summary(results(), std::chrono::milliseconds(14800)),
            "3 checks: 1 ok, 1 failed, 1 skipped   14.8 s\n");
  const Value document = self_test_document(results(), std::chrono::seconds(2));
  EXPECT_EQ(document["failed"], Value(1));
  EXPECT_EQ(json::dump(document["checks"][2]),
            R"({"group":"api","name":"an invalid token is rejected","outcome":"skipped","duration_ms":0.0,)"
            R"("found":"there is no compiler"})");
}

}  // namespace
}  // namespace p2p
