#include "cli/output/dry_run.hpp"

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

/// As JSON, so that "false" differs from false and no character acts on the terminal.
std::string difference_value(const Value& row, const char* side) {
  const Value& value = row[side];
  if (value.is_null()) return "(none)";
  return row["secret"] == Value(true) ? cell_text(value) : escape_json_controls(value.to_json());
}

std::string failing_nodes_text(const Value& rows) {
  std::string text;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Value &outcome = rows[i]["outcome"], &message = rows[i]["error"]["message"];
    if (outcome != Value("ok") && outcome != Value("planned"))
      text += fmt::format("no preview for {}: {}\n", cell_text(rows[i]["node_id"]),
                          cell_text(message.is_null() ? outcome : message));
  }
  return text;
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
  if (!response) return fail(response.error());
  if (!(*response)["changes"].is_array())
    return fail(Errc::parse_error, "--dry-run: the node's response has no list of changes");
  const Value &warnings = (*response)["warnings"], &rows = (*response)["results"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    cli.terminal.err("warning: " + cell_text(warnings[i]) + '\n');
  const std::string failures = failing_nodes_text(rows);
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *response);
  } else {
    const std::string text = differences_text(*response) + failures;
    cli.terminal.out((text.empty() ? "no differences\n" : text) + "dry run: nothing was changed\n");
  }
  if (rows.is_array() && rows.size() == 0) return exit_nothing_matched;
  return failures.empty() ? 0 : exit_partial;
}

}  // namespace p2p
