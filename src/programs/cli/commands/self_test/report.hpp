// The results of `p2p_admin test`: a line for each check, the summary, and the document of -o json.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/self_test/checks.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

struct SelfTestResult {
  std::string_view group, name;
  enum class Outcome { ok, failed, skipped } outcome = Outcome::ok;
  std::string found{};  ///< what was found instead, or why it was skipped
  std::chrono::nanoseconds took{};
};

[[nodiscard]] SelfTestResult self_test_result(const SelfTestCheck& check, const Result<void>& end,
                                              std::chrono::nanoseconds took);

/// "  ok    api        a call without a token is rejected     0.00 s"; the reason of a failure is on a second
/// line.
[[nodiscard]] std::string self_test_line(const SelfTestResult& result, const Terminal& terminal);
/// "31 checks: 29 ok, 1 failed, 1 skipped   14.8 s"
[[nodiscard]] std::string self_test_summary(const std::vector<SelfTestResult>& results,
                                            std::chrono::nanoseconds took);

[[nodiscard]] Value self_test_row(const SelfTestResult& result);
[[nodiscard]] Value self_test_document(const std::vector<SelfTestResult>& results,
                                       std::chrono::nanoseconds took);
[[nodiscard]] std::size_t count_of(const std::vector<SelfTestResult>& results,
                                   SelfTestResult::Outcome outcome);

}  // namespace p2p
