// Files that are ignored because their name is nearly that of a file which the node reads: `Main.py`,
// `service.toml.txt`, `requirement.txt`.
#pragma once

#include <string>
#include <vector>

namespace p2p {

struct MisnamedFile {
  std::string name;   ///< "Service.toml"
  std::string meant;  ///< "service.toml"
  bool is_guess;      ///< not only case, spaces and a second extension differ

  [[nodiscard]] bool is_program() const { return meant.starts_with("main."); }
  /// "Service.toml is ignored: rename it to service.toml"
  [[nodiscard]] std::string text() const;
};

/// `files`: of a service's folder. A file whose right name exists as well counts as a copy, and is not listed;
/// neither is a `Main.py` beside another program.
[[nodiscard]] std::vector<MisnamedFile> misnamed_files(const std::vector<std::string>& files,
                                                       bool needs_main = true);

/// Whether one of them is what would make the folder a service.
[[nodiscard]] bool makes_service_when_renamed(const std::vector<std::string>& files);

/// "hello-main" when the service of the folder `hello` is in hello/hello-main, as unzip and `cp -r` may leave it, and
/// the folder itself has no program.
[[nodiscard]] std::string folder_too_deep(const std::string& folder, const std::vector<std::string>& files);

/// The texts of all, or an empty one.
[[nodiscard]] std::string misnamed_files_text(const std::vector<std::string>& files, bool needs_main = true);

}  // namespace p2p
