// JournalQuery: which entries of the systemd journal a reader wants, and the rows that it gets for them. Pure.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include <system/node_records.hpp>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "records/journal/journal_export.hpp"

namespace p2p {

struct JournalQuery {
  /// These become arguments of journalctl.
  static constexpr std::size_t max_units = 64, max_unit = 255, max_grep = 1024;
  static constexpr int any_priority = 7;
  static constexpr std::int64_t any_time = std::numeric_limits<std::int64_t>::max();

  /// Reads all but `tail`, `before` and `after`. invalid_params names what is wrong.
  [[nodiscard]] static Result<JournalQuery> read(const system_service::JournalFilter& filter, WallTime now);

  /// By unit, priority and text; not by time. Units match as in `journalctl --unit`.
  [[nodiscard]] bool matches(const JournalEntry& entry) const;
  /// The options with which journalctl leaves out most entries that do not match, or are outside the times.
  [[nodiscard]] std::vector<std::string> options() const;

  std::vector<std::string> units;  ///< full names or globs
  int priority = any_priority;     ///< the least severe one
  std::string grep;
  std::int64_t since = 0, until = any_time;  ///< as JournalEntry::time, both inclusive
};

[[nodiscard]] std::int64_t journal_time(WallTime time);
/// A row of GET /cluster/journal. Bytes that are not UTF-8 are written as \xNN.
[[nodiscard]] Value journal_row(const JournalEntry& entry, const std::string& node);

}  // namespace p2p
