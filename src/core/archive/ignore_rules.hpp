// IgnoreRules: which files stay out of a package, in the syntax of .gitignore: comments, `!` to take a name back in, `/` at
// the end for folders, `/` elsewhere for paths from the service's folder on, `*`, `?`, `[a-z]`, `**`. The last rule that
// fits decides. Who uses them does not look into a folder that is ignored.
//
// Threads: any, after the last `add`.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

class IgnoreRules {
 public:
  /// Begins with what editors, version control and running services leave in a folder.
  IgnoreRules();
  /// The built-in rules and those of the folder's `.deployignore`, if it has one. Errors name the file.
  [[nodiscard]] static Result<IgnoreRules> of_folder(const std::filesystem::path& folder);
  /// Adds the lines of a file in UTF-8 or UTF-16, with any line endings. A rule that would silently match nothing could
  /// publish a secret, so other encodings and Windows paths are refused with invalid_request.
  [[nodiscard]] Result<void> add(std::string_view bytes);

  /// `path` is relative to the service's folder: "util/text.py".
  [[nodiscard]] bool ignores(std::string_view path, bool is_folder) const;
  /// Whether the last rule that fits this file begins with `!`.
  [[nodiscard]] bool includes(std::string_view path) const;
  /// Fails when a rule such as `config\.env`, which means `config.env`, matches `path` if read as a Windows path.
  [[nodiscard]] Result<void> check_windows_paths(std::string_view path, bool is_folder) const;

 private:
  struct Rule {
    std::vector<std::string> parts;  // of the path; "**" stands for any number of them
    bool takes_back = false, only_folders = false;
    std::size_t line_number = 0;
  };
  static void add_line(std::vector<Rule>& rules, std::string_view line, std::size_t number);
  /// Null when none fits.
  [[nodiscard]] const Rule* deciding_rule(std::string_view path, bool is_folder) const;

  std::vector<Rule> rules_, windows_readings_;
};

}  // namespace p2p
