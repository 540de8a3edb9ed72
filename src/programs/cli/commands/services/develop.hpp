// Loads a service without a node, for `lint` and `stubs`.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "hosting/lint/lint_report.hpp"

namespace p2p {

/// With this machine's settings. Problems of the service are in the report. `name` and `file` are those of `deploy`.
[[nodiscard]] Result<LintReport> lint_folder(const std::string& folder, const std::string& name = {},
                                             const std::string& file = {});

/// The internal command with which `lint` starts this program to inspect a service library. It is not in the table of
/// commands, because users do not type it.
inline constexpr std::string_view describe_verb = "__describe";

/// `words`: its name, and the arguments in hosting/lint/service_description.hpp.
int describe_library(const std::vector<std::string>& words);

}  // namespace p2p
