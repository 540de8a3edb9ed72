// Saves the reports that a crashed program leaves in its working directory, which is deleted when the program has ended.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "base/time/clock.hpp"

namespace p2p {

using CrashFiles = std::map<std::filesystem::path, std::filesystem::file_time_type>;

/// The files in `directory` that look like reports. Those from before the program's start belong to its package.
[[nodiscard]] CrashFiles crash_files_in(const std::string& directory);

/// Moves the JVM's new hs_err_pid*.log and core dumps from `directory` to `folder`, which keeps the latest five reports and one
/// core dump. Returns "; its crash report is in PATH", also for a failure to move it, or nothing if there is none.
[[nodiscard]] std::string keep_crash_reports(const std::string& directory, const CrashFiles& before,
                                             const std::string& folder, WallTime at);

}  // namespace p2p
