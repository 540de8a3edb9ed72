// LogLine: one line of the log, and its two formats: text and JSON.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"

namespace p2p {

enum class LogLevel : int { trace, debug, info, warn, error, off };

/// "trace" to "error", "off"; any case. None for another word.
[[nodiscard]] std::optional<LogLevel> parse_log_level(std::string_view word);
/// "INFO"
[[nodiscard]] std::string_view log_level_name(LogLevel level) noexcept;

/// The request that a line belongs to; zeros: none.
struct LogTrace {
  std::array<std::uint64_t, 2> trace{};
  std::uint64_t span = 0;
};

struct LogLine {
  std::uint64_t sequence = 0;  ///< assigned by LogRing: 1 and up, without gaps
  WallTime time{};
  LogLevel level = LogLevel::info;
  LogTrace trace;
  std::string logger;   ///< "Service.test_monitoring"
  std::string message;  ///< not escaped; at most 16 KiB
  Value fields;         ///< an object with the line's additional fields; null: none

  /// The service that has written it, or that a line of the node is about; empty: none. Nothing that a service writes
  /// can change it.
  [[nodiscard]] std::string service() const;
  /// "12:00:04 | INFO  | Service.a | text  port=8080\n" in local time, without the trace.
  [[nodiscard]] std::string as_text() const;
  /// Appends {"timestamp","level","logger","message","node","trace_id","span_id", ...fields} without a line
  /// feed. A field with one of these names gets an underscore appended.
  void append_json(std::string_view node, std::string& out) const;
};

/// Whether LogLine::service can return this text.
[[nodiscard]] bool is_name_in_log(std::string_view text);
/// Whether LogLine::append_json uses this name for something other than a field.
[[nodiscard]] bool is_member_of_every_line(std::string_view name);

/// `text`, cut at 16 KiB and marked if it is longer; characters are never split.
[[nodiscard]] std::string cut_message(std::string_view text);

/// Control characters are written as \n, \t or \u001b, so that a log line stays on one line.
[[nodiscard]] std::string escape_control(std::string_view text);

}  // namespace p2p
