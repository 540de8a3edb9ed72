#include "cli/commands/self_test/report.hpp"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "base/log/log.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

using Outcome = SelfTestResult::Outcome;

constexpr std::size_t group_width = 9, name_width = 50, longest_found = 600;

std::string_view outcome_word(Outcome outcome) {
  switch (outcome) {
    case Outcome::ok: return "ok";
    case Outcome::failed: return "failed";
    case Outcome::skipped: return "skipped";
  }
  return "";
}

/// Failures are in capitals, so that they stand out without colour too.
std::string mark_of(Outcome outcome, const Terminal& terminal) {
  switch (outcome) {
    case Outcome::ok: return terminal.paint_out(Colour::green, "ok  ");
    case Outcome::failed: return terminal.paint_out(Colour::red, "FAIL");
    case Outcome::skipped: return terminal.paint_out(Colour::yellow, "skip");
  }
  return "";
}

double ms(std::chrono::nanoseconds time) { return std::round(milliseconds(time) * 10) / 10; }

}  // namespace

SelfTestResult self_test_result(const SelfTestCheck& check, const Result<void>& end,
                                std::chrono::nanoseconds took) {
  SelfTestResult result{.group = check.group, .name = check.name, .took = took};
  if (end) return result;
  result.outcome = is_skip(end.error()) ? Outcome::skipped : Outcome::failed;
  result.found = end.error().message();
  return result;
}

std::string self_test_line(const SelfTestResult& result, const Terminal& terminal) {
  std::string line = fmt::format("  {}  {:<{}}  {:<{}} {:6.2f} s\n", mark_of(result.outcome, terminal),
                                 result.group, group_width, result.name, name_width, seconds(result.took));
  if (!result.found.empty())
    line += "        " + escape_control(result.found.substr(0, longest_found)) + '\n';
  return line;
}

std::string self_test_summary(const std::vector<SelfTestResult>& results, std::chrono::nanoseconds took) {
  return fmt::format("{} checks: {} ok, {} failed, {} skipped   {:.1f} s\n", results.size(),
                     count_of(results, Outcome::ok), count_of(results, Outcome::failed),
                     count_of(results, Outcome::skipped), seconds(took));
}

Value self_test_row(const SelfTestResult& result) {
  Value row{{"group", result.group},
            {"name", result.name},
            {"outcome", outcome_word(result.outcome)},
            {"duration_ms", ms(result.took)}};
  if (!result.found.empty()) row.set("found", result.found);
  return row;
}

Value self_test_document(const std::vector<SelfTestResult>& results, std::chrono::nanoseconds took) {
  Value checks = Value::array();
  for (const SelfTestResult& result : results) checks.push_back(self_test_row(result));
  return Value{{"checks", std::move(checks)},
               {"total", results.size()},
               {"ok", count_of(results, Outcome::ok)},
               {"failed", count_of(results, Outcome::failed)},
               {"skipped", count_of(results, Outcome::skipped)},
               {"duration_ms", ms(took)}};
}

std::size_t count_of(const std::vector<SelfTestResult>& results, Outcome outcome) {
  return static_cast<std::size_t>(std::ranges::count(results, outcome, &SelfTestResult::outcome));
}

}  // namespace p2p
