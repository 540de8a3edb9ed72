// The warnings of lint about a service that can be loaded: things that a node accepts but the author should
// know.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "hosting/folder/snapshot.hpp"
#include "hosting/lint/lint_report.hpp"

namespace p2p {

struct LintSource {
  std::string path;  ///< a path that the user can open
  std::string_view text;
};

/// `folder`: name of the folder; `others`: services in the same services folder, for checking dependencies.
[[nodiscard]] std::vector<LintFinding> find_description_problems(const Value& description,
                                                                 const std::string& folder,
                                                                 const std::vector<std::string>& others,
                                                                 const std::vector<LintSource>& sources);

/// The position of SERVICE_METHOD(name, ...), or in Python of `def name(`; without a file when it is not
/// found.
[[nodiscard]] LintFinding at_declaration(const std::string& method, const std::vector<LintSource>& sources);

}  // namespace p2p
