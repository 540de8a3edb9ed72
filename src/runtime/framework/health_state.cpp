#include "framework/health_state.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"
#include "base/secrets/known_secrets.hpp"
#include "base/text/utf8.hpp"
#include "model/check_verdict.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t min_judged_calls = 20;
constexpr std::chrono::minutes failure_window{1};

std::string reason_line(std::string_view given) {
  const std::string shown = masked_text(std::string(given));
  std::string_view text = shown;
  std::string line;
  while (!text.empty() && line.size() < CheckResult::max_reason) {
    const std::size_t size = utf8_length(text);
    if (static_cast<unsigned char>(text[0]) < ' ')
      line += ' ';
    else
      line += size == 0 ? replacement_character : text.substr(0, size);
    text.remove_prefix(std::max<std::size_t>(1, size));
  }
  return text.empty() ? line : line + "...";
}

std::string reason_in(const Value& result, std::string_view otherwise) {
  for (const char* key : {"reason", "error", "message"})
    if (const Value& given = result[key]; !given.is_null() && given != Value(""))
      return reason_line(given.is_string() ? given.as_string() : json::dump(masked_value(given)));
  return std::string(otherwise);
}

CheckResult reported_failure(const Value& value) {
  const Value& status = value.is_string() ? value : value["status"];
  const bool is_plain = is_plain_check_failure(value);
  std::string otherwise = "its health check returned ";
  if (!is_plain)
    otherwise += reason_line(json::dump(masked_value(value)));
  else if (value == Value(false) || value["healthy"] == Value(false))
    otherwise += "false";
  else
    return {Health::unhealthy, reason_in(value, "its health check gave no reason"),
            reason_line(status.as_string())};
  return {.health = Health::unhealthy, .reason = reason_in(value, otherwise), .was_tolerated = !is_plain};
}

CheckResult reported_warning(const Value& value) {
  const Value& given = value["status"].is_string() ? value["status"] : value;
  const std::string status =
      reason_line(given.is_string() ? given.as_string() : json::dump(masked_value(given)));
  const std::string reason = reason_in(value, {});
  return {Health::warning, reason.empty() ? "its status is \"" + status + '"' : status + ": " + reason};
}

}  // namespace

std::string_view health_name(Health health) noexcept {
  switch (health) {
    case Health::unchecked: return "unchecked";
    case Health::healthy: return "healthy";
    case Health::warning: return "warning";
    case Health::unhealthy: return "unhealthy";
  }
  return "";
}

CheckResult CheckResult::of(const Result<Value>& result) {
  if (!result) {
    const Error& error = result.error();
    // Every viewer can read the reason.
    if (is_unexpected(error))
      return {Health::unhealthy, "its health check raised an exception; see the service's log"};
    return {error.code() == Errc::overloaded ? Health::unchecked : Health::unhealthy,
            reason_line(error.message().empty() ? errc_name(error.code()) : error.message())};
  }
  const CheckVerdict verdict = verdict_of_check(*result);
  if (verdict == CheckVerdict::healthy) return {Health::healthy};
  return verdict == CheckVerdict::warning ? reported_warning(*result) : reported_failure(*result);
}

bool HealthState::add(const CheckResult& result, WallTime now) {
  if (result.health == Health::unchecked) return false;
  const Health previous = std::exchange(previous_, result.health);
  if (result.health == health_) {
    reason_ = result.reason;
    return false;
  }
  const bool has_passed = result.health != Health::unhealthy;
  const bool is_confirmed =
      previous == result.health || (has_passed && health_ == Health::unchecked) ||
      (has_passed && health_ == Health::unhealthy && previous != Health::unhealthy) ||
      (result.health == Health::warning && health_ == Health::healthy && previous == Health::unhealthy);
  if (!is_confirmed) return false;
  health_ = result.health;
  since_ = now;
  reason_ = first_reason_ = result.reason;
  return true;
}

void FailureWindow::add(std::uint64_t calls, std::uint64_t failures, Instant now) {
  if (!samples_.empty() && samples_.front().calls == calls) samples_.clear();  // an idle method needs one
  std::erase_if(samples_, [&](const Totals& sample) { return now - sample.at > failure_window; });
  samples_.push_back({calls, failures, now});
}

bool FailureWindow::is_failing() const noexcept {
  if (samples_.empty()) return false;
  const std::uint64_t calls = samples_.back().calls - samples_.front().calls;
  return calls >= min_judged_calls && 2 * (samples_.back().failures - samples_.front().failures) >= calls;
}

void RecentFailures::add(std::uint64_t calls, std::uint64_t failures, Instant now) {
  if (!samples_.empty() && samples_.back().calls == calls) return;
  if (!samples_.empty() && samples_.back().failures != failures) failed_at_ = now;
  samples_.push_back({calls, failures});
  while (samples_.size() > 2 && calls - samples_[1].calls >= min_judged_calls)
    samples_.erase(samples_.begin());
}

bool RecentFailures::is_broken(Instant now) const noexcept {
  if (samples_.empty() || now - failed_at_ >= forget_after) return false;
  const std::uint64_t calls = samples_.back().calls - samples_.front().calls;
  return calls >= min_judged_calls &&
         10 * (samples_.back().failures - samples_.front().failures) >= 9 * calls;
}

}  // namespace p2p
