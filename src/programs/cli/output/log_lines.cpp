#include "cli/output/log_lines.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "base/text/readable_output.hpp"
#include "base/time/calendar_time.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

Colour colour_of_log_level(std::string_view level) {
  if (level == "ERROR") return Colour::red;
  if (level == "WARN") return Colour::yellow;
  return level == "DEBUG" || level == "TRACE" ? Colour::dim : Colour::none;
}

Colour colour_of_priority(std::string_view priority) {
  if (priority == "info" || priority == "notice") return Colour::none;
  if (priority == "warning") return Colour::yellow;
  return priority == "debug" ? Colour::dim : Colour::red;
}

std::tm local_time(WallTime time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm parts{};
  ::localtime_r(&seconds, &parts);
  return parts;
}

std::string log_message_text(const Value& message) {
  return cell_text(message.is_string() ? Value(with_expanded_tabs(message.as_string())) : message);
}

bool is_standard_field(std::string_view name) {
  for (const char* known :
       {"timestamp", "level", "logger", "message", "node", "position", "trace_id", "span_id"})
    if (name == known) return true;
  return false;
}

}  // namespace

std::string local_time_text(const Value& timestamp) {
  const auto time = timestamp.is_string() ? read_rfc3339(timestamp.as_string()) : std::nullopt;
  if (!time) return "--:--:--";
  const std::tm parts = local_time(*time);
  return fmt::format("{:02}:{:02}:{:02}", parts.tm_hour, parts.tm_min, parts.tm_sec);
}

std::string local_day_and_time_text(const Value& timestamp, WallTime now) {
  const auto time = timestamp.is_string() ? read_rfc3339(timestamp.as_string()) : std::nullopt;
  std::string text = local_time_text(timestamp);
  if (!time) return text;
  const std::tm then = local_time(*time), today = local_time(now);
  if (then.tm_year == today.tm_year && then.tm_yday == today.tm_yday) return text;
  return fmt::format("{:04}-{:02}-{:02} {}", then.tm_year + 1900, then.tm_mon + 1, then.tm_mday, text);
}

std::string log_line_text(const Value& line, const Terminal& terminal) {
  std::string level = cell_text(line["level"]);
  std::ranges::transform(level, level.begin(),
                         [](char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c; });
  std::string text =
      fmt::format("{} | {} | {} | {} | {}", cell_text(line["node"]), local_time_text(line["timestamp"]),
                  terminal.paint_out(colour_of_log_level(level), fmt::format("{:<5}", level)),
                  cell_text(line["logger"]), log_message_text(line["message"]));
  const Value fields = log_line_fields(line);
  for (const auto& [name, value] : fields.as_object())
    text += fmt::format("  {}={}", cell_text(Value(name)), cell_text(value));
  return text + '\n';
}

Value log_line_fields(const Value& line) {
  Value fields = Value::object();
  if (line.is_object())
    for (const auto& [name, value] : line.as_object())
      if (!is_standard_field(name)) fields.set(name, value);
  return fields;
}

std::string journal_message(const Value& entry) {
  std::string message = string_or_empty(entry["message"]);
  if (entry["message_bytes"].is_null()) return message;
  return fmt::format("{}... [cut; the message has {} bytes]", message, cell_text(entry["message_bytes"]));
}

std::string journal_entry_text(const Value& entry, WallTime now, const Terminal& terminal) {
  const std::string node = cell_text(entry["node"]), priority = cell_text(entry["priority"]);
  const std::string time = local_day_and_time_text(entry["timestamp"], now);
  std::string source = cell_text(entry[entry["identifier"].is_null() ? "unit" : "identifier"]);
  if (!entry["pid"].is_null()) source += '[' + cell_text(entry["pid"]) + ']';
  std::string text =
      fmt::format("{} | {} | {} | {} | ", node, time,
                  terminal.paint_out(colour_of_priority(priority), fmt::format("{:<7}", priority)), source);
  const std::string message = escape_control_in_lines(journal_message(entry));
  bool is_first = true;
  for (const std::string_view line : split_text(message, '\n')) {
    if (!std::exchange(is_first, false))
      text +=
          fmt::format("\n{} | {:{}} | {:7} | {:{}} | ", node, "", time.size(), "", "", text_width(source));
    text += line;
  }
  return text + '\n';
}

}  // namespace p2p
