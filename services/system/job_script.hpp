// The script of a job on the node that runs it: its file, and the program that interprets it.
//
// Threads: any. Functions that use files block.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace system_service {

/// Removes the scripts in `folder` that a node left there when it was killed. `own`: how the names of this node's scripts
/// begin.
void remove_old_scripts(const std::string& folder, std::string_view own);

/// Writes a file that only the node's user may read and execute. Returns why that failed, and then leaves no file; empty
/// on success.
[[nodiscard]] std::string write_script_file(const std::string& file, std::string_view script);

/// The same under a new name in /dev/shm, for a script that may be meant to free the disk. Empty when that fails.
[[nodiscard]] std::string write_script_to_memory(std::string_view script);

/// A script that an editor on Windows has saved, without its byte order mark and with the line ends of Linux.
[[nodiscard]] std::string as_linux_text(std::string script);

/// What runs the script in `file`: the program in its first line, `#!/usr/bin/python3 -u`, or /bin/sh.
[[nodiscard]] std::vector<std::string> script_command(const std::string& script, std::string file,
                                                      const std::vector<std::string>& arguments);

}  // namespace system_service
