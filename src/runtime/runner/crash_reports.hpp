// Saves the reports that a crashed program leaves in its working directory, which is deleted when the program has ended.
#pragma once

#include <string>

namespace p2p {

/// Moves the JVM's hs_err_pid*.log and core dumps from `directory` to `folder`, which keeps the latest five reports and one
/// core dump. Returns "; its crash report is in PATH", also for a failure to move it, or nothing if there is none.
[[nodiscard]] std::string keep_crash_reports(const std::string& directory, const std::string& folder);

}  // namespace p2p
