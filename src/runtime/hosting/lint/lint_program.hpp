// What lint finds in a service with [program]. It runs neither the program nor its check.
#pragma once

#include <string>
#include <vector>

#include "hosting/folder/examination.hpp"
#include "hosting/lint/lint_report.hpp"

namespace p2p {

/// `found` must have its `copy`; `path`: the node's PATH. The findings are about service.toml, and have no `file`.
[[nodiscard]] std::vector<LintFinding> find_program_problems(const ExaminationResult& found,
                                                             std::string path);

}  // namespace p2p
