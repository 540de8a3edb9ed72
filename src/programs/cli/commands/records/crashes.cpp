// crashes: lists the recent crashes and failed starts of a service, with their last lines.
#include <algorithm>

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/records/log_requests.hpp"
#include "cli/commands/services/service_copies.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr std::size_t crash_version_digits = 7;

constexpr Column crash_columns[] = {{"NODE", "node_id"},
                                    {"TIME", "at"},
                                    {"VERSION", "package"},
                                    {.title = "STARTING", .member = "starting", .wide = true},
                                    {"STATUS", "exit_status"},
                                    {"SIGNAL", "signal"},
                                    {.title = "OUT_OF_MEMORY", .member = "out_of_memory", .wide = true},
                                    {"REASON", "reason"},
                                    {.title = "LAST_LINES", .member = "last_lines", .wide = true}};
constexpr ListLayout crash_list{
    .member = "crashes", .command = "crashes", .columns = crash_columns, .paged = false};

std::string crash_paragraph(const Value& crash, WallTime now) {
  const Value &package = crash["package"], &lines = crash["last_lines"];
  std::string text = fmt::format(
      "{} on {}{}: {}: {}\n", cell_text(Cell::ago, crash["at"], now), cell_text(crash["node_id"]),
      package.is_null() ? "" : ", version " + cell_text(package).substr(0, crash_version_digits),
      crash["starting"] == Value(true) ? "failed to start" : "crashed", cell_text(crash["reason"]));
  for (std::size_t i = 0; i < lines.size(); ++i) text += "  | " + cell_text(lines[i]) + '\n';
  return text + '\n';
}

/// Oldest first, so that the newest stays on the screen.
std::string crashes_text(const Value& found, WallTime now) {
  const Value& crashes = found["crashes"];
  std::string text;
  for (std::size_t i = crashes.size(); i > 0; --i) text += crash_paragraph(crashes[i - 1], now);
  text += fmt::format("{} {} of {}", crashes.size(), crashes.size() == 1 ? "crash" : "crashes",
                      cell_text(found["service"]));
  if (found["omitted"] != Value(0))
    text += "; older ones that are not listed: " + cell_text(found["omitted"]);
  return text + '\n';
}

std::string nodes_without_crashes_text(Value accounts) {
  for (Value& account : accounts.make_array()) {
    if (shown_outcome(account) == "unknown")
      account.set("outcome", "there is no node " + cell_text(account["node_id"]));
    if (account["outcome"] == Value("denied")) account.set("outcome", "your rules do not cover this machine");
  }
  return unreported_nodes_text(accounts);
}

Result<int> show_crashes(const Invocation& args, CliContext& cli, NodeSession& session) {
  QueryBuilder query("/services/" + percent_encoded(args.text("NAME")) + "/crashes");
  add_selectors(args, query);
  Result<Value> found = session.client().get(query.text());
  if (!found) return fail(found.error());
  if ((*found)["nodes"].size() == 0) return fail(no_node_matches());
  const std::string missing = nodes_without_crashes_text((*found)["nodes"]);
  // A removed service may have crashes, and a machine that has not reported may have the service.
  if ((*found)["crashes"].size() == 0 && missing.empty())
    if (auto known = find_logging_service(session.client(), args.text("NAME")); !known)
      return fail(known.error());
  const bool is_text = cli.output == OutputFormat::table || cli.output == OutputFormat::wide;
  if (is_text)
    cli.terminal.out(crashes_text(*found, cli.clock.wall()));
  else
    print_list(cli, crash_list, *found);
  const bool has_count = is_text || cli.output == OutputFormat::json || cli.output == OutputFormat::yaml;
  if (!has_count && (*found)["omitted"] != Value(0))
    cli.terminal.err("older crashes that are not listed: " + cell_text((*found)["omitted"]) + '\n');
  if (missing.empty()) return 0;
  cli.terminal.err(missing.substr(1) + '\n');
  return exit_partial;
}

}  // namespace

Command crashes_command() {
  return {
      .name = "crashes",
      .purpose = "list the recent crashes of a service, with their last lines",
      .run = &connected<show_crashes>,
      .arguments = {{.name = "NAME",
                     .purpose = "the name of the service",
                     .required = true,
                     .value_kind = ValueKind::service}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin crashes shop", "p2p_admin crashes shop --node web-1 -o json"},
      .description =
          "Each node keeps the last 20 crashes and failed starts of each service, also after a rollback or "
          "a restart of the node. Exits with status 7 if the list of some node is missing.",
      .any_node = true,
      .prints_list = true};
}

}  // namespace p2p
