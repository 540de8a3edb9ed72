// PipInputs: what pip reads for a service's requirements.txt besides the package index: the files that it includes
// (`-r base.txt`, `-c constraints.txt`), local packages (`./tool.whl`, `--find-links pkgs`) and local projects
// (`./lib`, `-e .`). Paths are resolved as pip does when it runs in the service's folder.
//
// Threads: any; used on the pool. Limits: below; what is beyond them is known by size and time only, or not at all.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <string_view>

namespace p2p {

struct PipInputs {
  static constexpr int max_levels = 10;                ///< of files that include others
  static constexpr std::size_t max_files = 2000;       ///< read for one service
  static constexpr std::size_t max_bytes = 256 << 20;  ///< hashed for one service; a second costs about 1 GiB

  bool any = false;  ///< whether a package is asked for at all
  std::string
      for_environment;      ///< digest of what is installed, besides requirements.txt; empty: nothing else
  std::string for_service;  ///< the same with the code that is used in place (`-e`); equal on all machines
  bool outside = false;     ///< some of it is not in the service's folder, whose changes are watched
  bool has_local_packages =
      false;  ///< it names files or projects, whose content can change without their version
  std::set<std::string> named_outside;  ///< the paths that lead out of it, as written; they need not exist
  std::set<std::string> variables;      ///< environment variables that the files name: ${INDEX_TOKEN}
};

/// `requirements`: text of requirements.txt in `directory`, the service's folder.
[[nodiscard]] PipInputs read_pip_inputs(std::string_view requirements,
                                        const std::filesystem::path& directory);

/// Whether pip wrote this file into a project while it built it: "build/lib/prices.py".
[[nodiscard]] bool is_build_output(std::string_view file);

}  // namespace p2p
