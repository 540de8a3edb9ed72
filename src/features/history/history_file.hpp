// The history file: a ring with a slot for each minute of a week. A minute's slot follows from its number, so the file
// has no index that a crash could leave wrong, and a slot whose record is of another week is a gap. All its space is
// allocated by the first write, so that recording continues when the disk fills up.
//
// Threads: any, one at a time; the functions block.
#pragma once

#include <span>
#include <string>

#include "base/result.hpp"
#include "history/minute_record.hpp"
#include "history/steps.hpp"

namespace p2p::history {

inline constexpr std::size_t file_size = record_size * static_cast<std::size_t>(retention.count());

/// Writes and syncs the records. One whose minute is already in the file, as after a restart, is combined with it.
[[nodiscard]] Result<void> write_records(const std::string& path, std::span<const MinuteRecord> records);

/// Adds the records of the range to `steps`, and counts the damaged ones. A missing file has no records.
[[nodiscard]] Result<void> read_records(const std::string& path, Steps& steps);

}  // namespace p2p::history
