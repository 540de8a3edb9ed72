// Compiles a service under its own account, because a source can include any file and a flag can load a plugin.
//
// The work folder is sent to a unit, where one script runs all commands and prints an archive of their results. The
// node stores the library as usual, under a key that no service with the node's account has.
//
// Threads: any; run on the pool.
#pragma once

#include "hosting/folder/examination.hpp"

namespace p2p {

/// The work folder, as seen by the commands in the unit.
inline constexpr const char* work_in_unit = "..";

/// How to run `build`, whose sources are in its work folder.
[[nodiscard]] HostingResult<CompileTask> account_build_task(const PreparedBuild& build, AccountSpec account);

/// Puts the results into the work folder, as if the commands had run there.
[[nodiscard]] CompileResult receive_account_build(const PreparedBuild& build, CompileResult end);

}  // namespace p2p
