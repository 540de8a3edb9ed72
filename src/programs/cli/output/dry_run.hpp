// --dry-run: asks the node for a dry run, and prints its differences. No confirmation is needed, so this comes before one:
//
//   if (args.has("dry-run")) return report_dry_run(cli, client.post(dry_run_target(path), request));
#pragma once

#include <string>

#include "cli/cli_context.hpp"
#include "cli/command_line/command.hpp"

namespace p2p {

inline constexpr Option dry_run_option{.names = "--dry-run",
                                       .purpose = "show the old and new values, and change nothing"};

/// Adds the query parameter to a path, which may have others.
[[nodiscard]] std::string dry_run_target(const std::string& target);

/// A heading for each object in the response's `changes`, and a line for each member. Empty if there are none.
[[nodiscard]] std::string differences_text(const Value& response);

/// Prints the response, or its warnings, its differences and that nothing was changed. Fails with the node's error, and
/// with conflict if the node or the writer is too old. With a row for each node in `results`, it returns 7 if one would fail,
/// and 8 if there is none.
[[nodiscard]] Result<int> report_dry_run(CliContext& cli, const Result<Value>& response);

}  // namespace p2p
