#include "cli/output/log_lines.hpp"

#include <algorithm>
#include <ctime>

#include <fmt/format.h>

#include "cli/output/cells.hpp"

namespace p2p {
namespace {

Colour colour_of_log_level(std::string_view level) {
  if (level == "ERROR") return Colour::red;
  if (level == "WARN") return Colour::yellow;
  return level == "DEBUG" || level == "TRACE" ? Colour::dim : Colour::none;
}

std::tm local_time(WallTime time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm parts{};
  ::localtime_r(&seconds, &parts);
  return parts;
}

bool is_standard_field(std::string_view name) {
  for (const char* known :
       {"timestamp", "level", "logger", "message", "node", "position", "trace_id", "span_id"})
    if (name == known) return true;
  return false;
}

}  // namespace

std::string local_time_text(const Value& timestamp) {
  const auto time = timestamp.is_string() ? parse_wall_time(timestamp.as_string()) : std::nullopt;
  if (!time) return "--:--:--";
  const std::tm parts = local_time(*time);
  return fmt::format("{:02}:{:02}:{:02}", parts.tm_hour, parts.tm_min, parts.tm_sec);
}

std::string local_day_and_time_text(const Value& timestamp, WallTime now) {
  const auto time = timestamp.is_string() ? parse_wall_time(timestamp.as_string()) : std::nullopt;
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
                  cell_text(line["logger"]), cell_text(line["message"]));
  if (line.is_object())
    for (const auto& [name, value] : line.as_object())
      if (!is_standard_field(name)) text += fmt::format("  {}={}", cell_text(Value(name)), cell_text(value));
  return text + '\n';
}

}  // namespace p2p
