// Runs the command of --validate on a file that has arrived. Threads: any; it blocks.
#pragma once

#include <string>
#include <vector>

#include "files/part_file.hpp"

namespace p2p {

struct FileValidation {
  std::string command{};  ///< for /bin/sh, with %s for the file; empty: none
  std::vector<std::string> environment{};
  int peer = -1;  ///< the command is killed when this socket closes

  /// An error has the end of the command's output. The command is killed when `interrupt` is readable.
  [[nodiscard]] Result<void> run(const PartFile& part, int interrupt, std::string_view shown) const;
};

}  // namespace p2p
