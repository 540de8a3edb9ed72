#include "model/check_warnings.hpp"

#include <algorithm>
#include <bit>
#include <initializer_list>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_judged_text = 300;  // bytes
constexpr std::int64_t first_http_error = 400;

bool is_word_in(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool word_means_failure(std::string_view previous, std::string_view word) {
  if (is_word_in(previous, {"no", "not", "0", "without"}))
    return is_word_in(
        word, {"ok", "healthy", "ready", "running", "available", "connected", "connection", "database"});
  return is_word_in(word, {"down", "error", "fail", "failed", "failing", "failure", "false", "unhealthy",
                           "unavailable", "unreachable", "broken", "dead", "critical", "offline", "degraded",
                           "disconnected", "refused", "timeout", "cannot"});
}

bool text_means_failure(const Value& given) {
  if (!given.is_string()) return false;
  std::string previous, word;
  for (const char letter : lower_case(given.as_string().substr(0, max_judged_text)) + ' ') {
    if ((letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9')) {
      word += letter;
    } else if (!word.empty()) {
      if (previous.empty() && is_word_in(word, {"ok", "healthy"})) return false;
      if (word_means_failure(previous, word)) return true;
      previous = word;
      word.clear();
    }
  }
  return false;
}

bool member_means_failure(std::string_view key, const Value& value) {
  if (key == "error" || key == "errors")
    return value == Value(true) || (value.is_string() ? !value.as_string().empty() : value.size() > 0);
  if (key == "status" && value.kind() == Value::Kind::integer) return value.as_int() >= first_http_error;
  if (value == Value(false) || value == Value(0))
    return is_word_in(key,
                      {"ok", "healthy", "health", "status", "success", "ready", "alive", "up", "connected"});
  return text_means_failure(value);
}

}  // namespace

bool is_failed_check(const Value& result) {
  const Value& status = result.is_string() ? result : result["status"];
  return result == Value(false) || result["healthy"] == Value(false) ||
         (status.is_string() && lower_case(status.as_string()) == "unhealthy");
}

bool is_misleading_check(const Value& result) {
  if (is_failed_check(result)) return false;
  if (result.is_array()) return result.size() > 0 && result.as_array().front() == Value(false);
  if (!result.is_object()) return text_means_failure(result);
  if (result["status"].is_string() || result["healthy"] == Value(true) || result["ok"] == Value(true))
    return false;
  return std::ranges::any_of(result.as_object(), [](const auto& member) {
    return member_means_failure(member.first, member.second);
  });
}

std::string misleading_check_text(std::string_view result) {
  return "its health check returns " + std::string(result) +
         R"(, which counts as healthy; return {"status": "unhealthy"} to report a failure)";
}

bool CheckHistory::is_flapping() const noexcept {
  constexpr std::uint32_t last_ten = 0x3ff;
  return std::popcount(failures_ & ~(failures_ << 1U) & ~(failures_ >> 1U) & last_ten) >= 3;
}

}  // namespace p2p
