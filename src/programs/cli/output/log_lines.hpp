// Formats log entries of GET /logs as readable lines: the node, then the line as in its log file.
//
//   web-1 | 12:00:04 | INFO  | Service.test_monitoring | Coordinator metrics #25: CPU 12.5%
#pragma once

#include <string>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

/// With a line end, in local time; additional fields follow the message.
[[nodiscard]] std::string log_line_text(const Value& line, const Terminal& terminal);

/// The additional fields of a line, as an object.
[[nodiscard]] Value log_line_fields(const Value& line);

/// An entry of GET /cluster/journal. Each further line of its message is marked, so that it cannot pass for an entry.
///
///   web-1 | 12:00:04 | err     | nginx[812] | first line
///   web-1 |          |         |            | second line
[[nodiscard]] std::string journal_entry_text(const Value& entry, WallTime now, const Terminal& terminal);
/// Its message, not escaped, with a remark if the node has cut it.
[[nodiscard]] std::string journal_message(const Value& entry);

/// "12:00:04", from a time as the API writes it.
[[nodiscard]] std::string local_time_text(const Value& timestamp);
/// Preceded by the date when it is not that of `now`: "2026-11-21 12:00:04".
[[nodiscard]] std::string local_day_and_time_text(const Value& timestamp, WallTime now);

}  // namespace p2p
