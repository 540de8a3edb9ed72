#include "records/journal/journal_query.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fnmatch.h>

#include "base/text/utf8.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 8> priority_names{"emerg",   "alert",  "crit", "err",
                                                         "warning", "notice", "info", "debug"};
constexpr std::int64_t microseconds_per_second = 1'000'000;

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Like systemd, adds .service to a name without a type, but not to a glob.
Result<std::string> full_unit_name(const std::string& name) {
  const auto is_allowed = [](char c) {
    return is_letter_or_digit(c) || std::string_view("@._:-\\*?[]").contains(c);
  };
  if (name.empty() || name.size() > JournalQuery::max_unit || !std::ranges::all_of(name, is_allowed))
    return fail(Errc::invalid_params,
                "unit: expected the name of a systemd unit or a glob, such as nginx, backup.timer or 'php*'");
  constexpr std::string_view types[] = {".service", ".socket", ".target", ".device", ".mount", ".automount",
                                        ".swap",    ".timer",  ".path",   ".slice",  ".scope"};
  const bool has_type =
      std::ranges::any_of(types, [&](std::string_view type) { return name.ends_with(type); });
  return has_type || name.find_first_of("*?[") != name.npos ? name : name + ".service";
}

Result<int> read_priority(std::string_view word) {
  if (word.empty()) return JournalQuery::any_priority;
  if (word.size() == 1 && word[0] >= '0' && word[0] <= '7') return word[0] - '0';
  if (const auto at = std::ranges::find(priority_names, word); at != priority_names.end())
    return static_cast<int>(at - priority_names.begin());
  return fail(Errc::invalid_params,
              "priority: expected emerg, alert, crit, err, warning, notice, info, debug, or 0 to 7");
}

Result<std::int64_t> read_journal_time(std::string_view name, const std::string& text, WallTime now,
                                       std::int64_t fallback) {
  if (text.empty()) return fallback;
  if (const Result<WallTime> time = read_since(text, now)) return journal_time(*time);
  return fail(
      Errc::invalid_params,
      fmt::format("{}: expected a duration such as 5m, or a time such as 2026-11-22T05:52:35Z", name));
}

std::string time_option(std::string_view name, std::int64_t time) {
  return fmt::format("--{}=@{}.{:06}", name, time / microseconds_per_second, time % microseconds_per_second);
}

/// A regular expression that matches exactly this text.
std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char c : text)
    pattern +=
        is_letter_or_digit(c) ? std::string(1, c) : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return pattern;
}

std::string with_escaped_bytes(std::string_view bytes) {
  if (is_utf8(bytes)) return std::string(bytes);
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = utf8_length(bytes);
    if (length == 0) text += fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    text += bytes.substr(0, length);
    bytes.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return text;
}

Value field_or_null(std::string_view bytes) {
  return bytes.empty() ? Value() : Value(with_escaped_bytes(bytes));
}

}  // namespace

std::int64_t journal_time(WallTime time) {
  return std::max<std::int64_t>(0, time.time_since_epoch() / std::chrono::microseconds(1));
}

Result<JournalQuery> JournalQuery::read(const system_service::JournalFilter& filter, WallTime now) {
  if (filter.units.size() > max_units)
    return fail(Errc::invalid_params, fmt::format("unit: more than {} units; use a glob", max_units));
  if (filter.grep.size() > max_grep)
    return fail(Errc::invalid_params,
                fmt::format("grep: longer than {} bytes; use a shorter text", max_grep));
  if (filter.follow && !filter.until.empty())
    return fail(Errc::invalid_params, "until: not valid together with follow; omit one of the two");
  JournalQuery query;
  for (const std::string& unit : filter.units) {
    Result<std::string> name = full_unit_name(unit);
    if (!name) return fail(name.error());
    query.units.push_back(*std::move(name));
  }
  const Result<int> priority = read_priority(filter.priority);
  if (!priority) return fail(priority.error());
  const Result<std::int64_t> since = read_journal_time("since", filter.since, now, 0);
  if (!since) return fail(since.error());
  const Result<std::int64_t> until = read_journal_time("until", filter.until, now, any_time);
  if (!until) return fail(until.error());
  if (*since > *until) return fail(Errc::invalid_params, "since: later than until; swap them");
  query.priority = *priority;
  query.grep = filter.grep;
  query.since = *since;
  query.until = *until;
  return query;
}

bool JournalQuery::matches(const JournalEntry& entry) const {
  if (entry.priority.value_or(any_priority) > priority || !entry.message.contains(grep)) return false;
  return units.empty() || std::ranges::any_of(units, [&entry](const std::string& glob) {
           const auto fits = [&glob](const std::string& name) {
             return !name.empty() && ::fnmatch(glob.c_str(), name.c_str(), FNM_NOESCAPE) == 0;
           };
           return fits(entry.unit) || fits(entry.about_unit) ||
                  (glob.ends_with(".slice") && fits(entry.slice));
         });
}

std::vector<std::string> JournalQuery::options() const {
  std::vector<std::string> words;
  words.reserve(units.size());
  for (const std::string& unit : units) words.push_back("--unit=" + unit);
  if (priority != any_priority) words.push_back(fmt::format("--priority={}", priority));
  if (!grep.empty()) words.insert(words.end(), {"--case-sensitive=true", "--grep=" + literal_pattern(grep)});
  if (since > 0) words.push_back(time_option("since", since));
  if (until != any_time) words.push_back(time_option("until", until));
  return words;
}

Value journal_row(const JournalEntry& entry, const std::string& node) {
  std::string time = rfc3339(WallTime(std::chrono::microseconds(entry.time)));
  time.insert(time.size() - 1, fmt::format("{:03}", entry.time % 1000));
  Value row{{"timestamp", std::move(time)},
            {"node", node},
            {"priority", priority_names.at(static_cast<std::size_t>(entry.priority.value_or(6)))},
            {"unit", field_or_null(entry.about_unit.empty() ? entry.unit : entry.about_unit)},
            {"identifier", field_or_null(entry.identifier)},
            {"pid", entry.pid ? Value(*entry.pid) : Value()},
            {"message", with_escaped_bytes(entry.message)},
            {"position", with_escaped_bytes(entry.cursor)}};
  if (entry.message_bytes > entry.message.size()) row.set("message_bytes", entry.message_bytes);
  return row;
}

}  // namespace p2p
