#include "model/check_verdict.hpp"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_judged_text = 300;  // bytes
constexpr int max_part_depth = 2;             // as in {"checks": {"db": {"status": "down"}}}
constexpr std::int64_t first_http_error = 400;

using CheckWords = std::vector<std::string>;

bool is_word_in(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

CheckWords words_of_check(std::string_view text) {
  CheckWords words(1);
  for (const char letter : lower_case(text.substr(0, max_judged_text))) {
    if ((letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9'))
      words.back() += letter;
    else if (!words.back().empty())
      words.emplace_back();
  }
  if (words.back().empty()) words.pop_back();
  return words;
}

/// "is_healthy" and "isHealthy" become "healthy".
std::string plain_check_key(std::string_view key) {
  std::string plain;
  for (const std::string& word : words_of_check(key)) plain += word;
  return plain.starts_with("is") ? plain.substr(2) : plain;
}

bool word_means_failure(const CheckWords& words, std::size_t at) {
  const std::string_view word = words[at];
  const std::string_view previous = at > 0 ? std::string_view(words[at - 1]) : "";
  if (is_word_in(previous, {"no", "not", "0", "without"}))
    return is_word_in(word, {"ok", "healthy", "ready", "running", "serving", "available", "reachable",
                             "responding", "connected", "connection", "database"});
  // "3 failed" and "failed: 0" count the service's work.
  const bool follows_number = !previous.empty() && previous.find_first_not_of("0123456789") == previous.npos;
  if ((word == "failed" && follows_number) || (at + 1 < words.size() && words[at + 1] == "0")) return false;
  return is_word_in(
      word, {"down",     "error",   "err",          "fail",        "failed",      "failing", "failure",
             "fatal",    "false",   "unhealthy",    "unavailable", "unreachable", "broken",  "dead",
             "critical", "offline", "disconnected", "refused",     "timeout",     "cannot"});
}

bool text_means_failure(const Value& given) {
  if (!given.is_string()) return false;
  const CheckWords words = words_of_check(given.as_string());
  if (words.empty() || is_word_in(words.front(), {"ok", "healthy"})) return false;
  for (std::size_t at = 0; at < words.size(); ++at)
    if (word_means_failure(words, at)) return true;
  return false;
}

/// Of a text that stands for the whole service. None if it has no known meaning.
std::optional<CheckVerdict> verdict_of_text(const Value& given) {
  std::string word;
  for (const std::string& part : words_of_check(given.as_string())) word += part;
  if (text_means_failure(given) ||
      is_word_in(word, {"bad", "ko", "no", "nok", "notok", "notready", "outofservice", "red", "stopped"}))
    return CheckVerdict::unhealthy;
  if (is_word_in(word, {"ok", "healthy", "up", "pass", "passing", "success", "ready", "running", "serving",
                        "alive", "good", "green", "true"}))
    return CheckVerdict::healthy;
  if (is_word_in(word, {"degraded", "warn", "warning"})) return CheckVerdict::warning;
  return std::nullopt;
}

/// None unless it is one of the members that state the verdict.
std::optional<CheckVerdict> verdict_of_member(const std::string& key, const Value& value) {
  if (!is_word_in(key, {"ok", "healthy", "health", "status", "success"})) return std::nullopt;
  if (value == Value(true)) return CheckVerdict::healthy;
  if (value == Value(false)) return CheckVerdict::unhealthy;
  // As from `connection and connection.is_open` without a connection.
  if (value.is_null() && is_word_in(key, {"ok", "healthy"})) return CheckVerdict::unhealthy;
  if (value.is_string()) {
    const std::optional<CheckVerdict> verdict = verdict_of_text(value);
    return key == "status" ? verdict.value_or(CheckVerdict::warning) : verdict;
  }
  if (value.kind() != Value::Kind::integer) return std::nullopt;
  // `success` may be a counter, and a `status` of 0 an exit status.
  const bool has_failed =
      key == "status" ? value.as_int() >= first_http_error : key != "success" && value.as_int() == 0;
  return has_failed ? std::optional(CheckVerdict::unhealthy) : std::nullopt;
}

/// The worst of those that the members state.
std::optional<CheckVerdict> stated_verdict(const Value& object) {
  std::optional<CheckVerdict> worst;
  for (const auto& [key, value] : object.as_object())
    worst = std::max(worst, verdict_of_member(plain_check_key(key), value));
  return worst;
}

/// Members such as `last_error` and `log_level` do not describe the present health.
bool is_about_present_health(std::string_view key) {
  return !key.starts_with("last") && !key.ends_with("level") && !key.ends_with("mode");
}

bool has_failed_part(const Value& object, int depth);

bool part_means_failure(const std::string& key, const Value& value, int depth) {
  if (!is_about_present_health(key)) return false;
  if (depth == 0 && (key == "error" || key == "errors"))
    return value == Value(true) || (value.is_string() ? !value.as_string().empty() : value.size() > 0);
  if (value == Value(false))
    return is_word_in(key, {"ready", "alive", "up", "connected", "reachable", "db", "database", "postgres",
                            "mysql", "redis"});
  if (key == "statuscode") return value.kind() == Value::Kind::integer && value.as_int() >= first_http_error;
  if (!value.is_object()) return text_means_failure(value);
  if (depth == max_part_depth) return false;
  const std::optional<CheckVerdict> stated = stated_verdict(value);
  return stated ? stated == CheckVerdict::unhealthy : has_failed_part(value, depth + 1);
}

bool has_failed_part(const Value& object, int depth) {
  return std::ranges::any_of(object.as_object(), [depth](const auto& member) {
    return part_means_failure(plain_check_key(member.first), member.second, depth);
  });
}

}  // namespace

CheckVerdict verdict_of_check(const Value& result) {
  if (result.is_string()) return verdict_of_text(result).value_or(CheckVerdict::healthy);
  if (result.is_object()) {
    if (const std::optional<CheckVerdict> stated = stated_verdict(result)) return *stated;
    return has_failed_part(result, 0) ? CheckVerdict::unhealthy : CheckVerdict::healthy;
  }
  const Value& first = result.is_array() && result.size() > 0 ? result.as_array().front() : result;
  return first == Value(false) ? CheckVerdict::unhealthy : CheckVerdict::healthy;
}

bool is_plain_check_failure(const Value& result) {
  const Value& status = result.is_string() ? result : result["status"];
  return result == Value(false) || result["healthy"] == Value(false) ||
         (status.is_string() && lower_case(status.as_string()) == "unhealthy");
}

}  // namespace p2p
