// LogQuery: the query parameters of GET /logs, and whether a line matches them. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/log/log_line.hpp"
#include "base/result.hpp"
#include "base/time/calendar_time.hpp"
#include "service_layer/http/query.hpp"

namespace p2p {

struct LogQuery {
  static constexpr std::array<std::string_view, 16> parameters{
      "limit",   "cursor", "sort",  "fields", "q",      "node", "role",   "tag",
      "service", "status", "since", "level",  "logger", "grep", "follow", "tail"};
  static constexpr std::size_t max_tail = 10'000, default_tail = 10;

  /// invalid_request for a parameter that is not valid, or cannot be combined with the others.
  [[nodiscard]] static Result<LogQuery> read(const Query& query, WallTime now);

  [[nodiscard]] bool matches(const LogLine& line) const;
  /// By `services` alone.
  [[nodiscard]] bool matches_service(const LogLine& line) const;

  std::size_t limit = 100;
  std::string cursor;         ///< "", or the next_cursor of the previous page
  std::string query_digest;   ///< a digest of the filters
  bool newest_first = false;  ///< sort=-timestamp
  std::vector<std::string> fields;
  bool follow = false;
  std::size_t tail = 0;  ///< past lines to send before the new ones
  WallTime since{};      ///< 0: no limit
  LogLevel min_level = LogLevel::trace;
  std::vector<std::string> loggers, services;  ///< globs
  std::string q;     ///< searched in message, logger and fields, ignoring case; lower case here
  std::string grep;  ///< searched in the message, with case
};

}  // namespace p2p
