// Finds out whether something else uses a data folder while its copy is stopped.
//
// Threads: any. The calls block.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace p2p {

/// "sleep (pid 4711)" for each command or shell of this account that has this DATA_DIR. They may be older than the node.
[[nodiscard]] std::vector<std::string> processes_with_data(const std::string& path);

struct DataStamp {
  std::size_t digest = 0;  ///< differs when an entry has been added, changed or removed
  std::string newest{};    ///< the entry that has changed last
};
[[nodiscard]] DataStamp stamp_of_data(const std::string& path);

}  // namespace p2p
