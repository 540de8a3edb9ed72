#include "cli/output/dry_run.hpp"

#include <fmt/format.h>

#include "cli/output/cells.hpp"

namespace p2p {
namespace {

Error too_old_for_dry_run() {
  return {Errc::conflict,
          "--dry-run: the node or the writer runs an earlier release, which lacks it; nothing was changed",
          Value{{"hint", "upgrade the coordinators and this node"}}};
}

/// As JSON, so that "false" differs from false and no character acts on the terminal.
std::string difference_value(const Value& row, const char* side) {
  const Value& value = row[side];
  if (value.is_null()) return "(none)";
  return row["secret"] == Value(true) ? cell_text(value) : escape_json_controls(value.to_json());
}

}  // namespace

std::string dry_run_target(const std::string& target) {
  return target + (target.contains('?') ? '&' : '?') + "dry_run=true";
}

std::string differences_text(const Value& response) {
  const Value& rows = response["changes"];
  std::string text;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Value& row = rows[i];
    if (i == 0 || rows[i - 1]["object"] != row["object"])
      text += fmt::format("would {} {}\n", cell_text(row["action"]), cell_text(row["object"]));
    if (!row["member"].is_null())
      text += fmt::format("  {}: {} -> {}\n", cell_text(row["member"]), difference_value(row, "old"),
                          difference_value(row, "new"));
  }
  return text;
}

Result<int> report_dry_run(CliContext& cli, const Result<Value>& response) {
  // Earlier releases have no code for this, and their texts no longer change.
  if (!response && response.error().message() == "unknown query parameter dry_run")
    return fail(too_old_for_dry_run());
  if (!response) return fail(response.error());
  if (!(*response)["changes"].is_array())
    return fail(too_old_for_dry_run());  // it has only checked the change
  const Value& warnings = (*response)["warnings"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    cli.terminal.err("warning: " + cell_text(warnings[i]) + '\n');
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *response);
    return 0;
  }
  const std::string differences = differences_text(*response);
  cli.terminal.out((differences.empty() ? "no differences\n" : differences) +
                   "dry run: nothing was changed\n");
  return 0;
}

}  // namespace p2p
