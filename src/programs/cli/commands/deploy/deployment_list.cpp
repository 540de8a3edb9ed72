#include "cli/commands/deploy/deployment_list.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/time/calendar_time.hpp"
#include "cli/commands/deploy/deployment_marks.hpp"
#include "cli/commands/deploy/rollout_view.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "cli/output/one_row.hpp"
#include "client/p2p_client.hpp"

namespace p2p {
namespace {

constexpr Column deployment_columns[] = {{.title = "SERVICE", .member = "service", .min_width = 12},
                                         {.title = "VERSION", .member = "version"},
                                         {.title = "RUNS ON", .member = "runs_on"},
                                         {.title = "ROLLOUT", .member = "state", .cell = Cell::state},
                                         {.title = "BY", .member = "by", .min_width = 8},
                                         {.title = "SINCE", .member = "at", .cell = Cell::ago},
                                         {.title = "BEFORE", .member = "before", .wide = true}};

std::string count_deployments(const Value& document) {
  return quantity(document["deployments"].size(), "deployment");
}

const ListLayout deployment_list{"deployments",      "deploy ls", deployment_columns,
                                 &count_deployments, nullptr,     false};

constexpr const char* dropped_deployments_line =
    "older ones were dropped for lack of room; the audit log has them\n";

constexpr Column recent_deployment_columns[] = {
    {.title = "VERSION", .member = "version"},
    {.title = "KIND", .member = "kind"},
    {.title = "OUTCOME", .member = "outcome", .cell = Cell::state},
    {.title = "BY", .member = "by", .min_width = 8},
    {.title = "WHEN", .member = "at", .cell = Cell::ago},
    {.title = "TOOK", .member = "took", .drop_order = 2},
    {.title = "COPIES", .member = "copies", .drop_order = 1, .hides_if_empty = true},
    {.title = "COMMIT", .member = "commit", .hides_if_empty = true},
    {.title = "ROLLBACK", .member = "rollback", .hides_if_empty = true}};

const ListLayout recent_deployment_list{"recent", "deploy ls", recent_deployment_columns};

Value recent_deployment_row(const Value& entry) {
  constexpr std::size_t commit_digits = 10;  // more than a version has, so that the two do not look alike
  Value row = entry.is_object() ? entry : Value::object();
  row.set("version", string_or_empty(entry["package"]).substr(0, 7));
  if (entry["on_trial"] == Value(true)) row.set("outcome", "on trial");
  if (entry["can_roll_back_to"] == Value(true)) row.set("rollback", "possible");
  if (entry["commit"].is_string())
    row.set("commit", entry["commit"].as_string().substr(0, commit_digits) +
                          (entry["commit_is_dirty"] == Value(true) ? "-dirty" : ""));
  const auto began = read_rfc3339(string_or_empty(entry["at"])),
             ended = read_rfc3339(string_or_empty(entry["finished_at"]));
  if (began && ended && *ended > *began)
    row.set("took", text_of_duration(std::chrono::duration_cast<std::chrono::milliseconds>(*ended - *began)));
  return row;
}

Value recent_deployment_rows(const Value& entries) {
  Value rows = Value::array();
  for (const Value& entry : entries.as_array()) rows.push_back(recent_deployment_row(entry));
  return Value{{"recent", std::move(rows)}};
}

/// An error has a line of its own, which is not cut to the terminal's width.
std::string recent_deployments_text(const Value& page, const TableStyle& style) {
  const Value& entries = page["recent"];
  if (!entries.is_array() || entries.size() == 0) return {};
  const std::vector<std::string> lines =
      table_lines(recent_deployment_list, recent_deployment_rows(entries), style);
  std::string text = lines[0] + '\n';
  for (std::size_t at = 0; at < entries.size(); ++at) {
    text += lines[at + 1] + '\n';
    if (const Value& error = entries[at]["error"]; error.is_string()) text += "  " + cell_text(error) + '\n';
  }
  if (page["recent_is_cut"] == Value(true)) text += dropped_deployments_line;
  return text;
}

Result<int> show_recent_deployments(CliContext& cli, const Value& page) {
  const Value& entries = page["recent"];
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide) {
    cli.terminal.out(entries.size() == 0 ? "no deployment is recorded\n"
                                         : recent_deployments_text(page, table_style(cli)));
    return 0;
  }
  print_list(cli, recent_deployment_list, recent_deployment_rows(entries));
  if (page["recent_is_cut"] == Value(true)) cli.terminal.err(dropped_deployments_line);
  return 0;
}

/// The list decides whether there is such a deployment, because a removed service keeps its page.
Result<int> show_one_deployment(CliContext& cli, P2PClient& client, const Value& list,
                                const std::string& service, bool only_recent) {
  if (const Result<Value> row = find_row(deployment_list, list, "deployment", service); !row)
    return fail(row.error());
  const Result<Value> page = client.get(deployment_path(service));
  if (!page) return fail(page.error());
  if (only_recent) return show_recent_deployments(cli, *page);
  const bool is_table = cli.output == OutputFormat::table || cli.output == OutputFormat::wide;
  Value details = *page;
  if (is_table)
    std::erase_if(details.make_object(),
                  [](const Member& member) { return member.first.starts_with("recent"); });
  print_row(cli, deployment_list, details);
  if (is_table && (*page)["recent"].size() > 0)
    cli.terminal.out("\nrecent deployments\n" + recent_deployments_text(*page, table_style(cli)));
  return 0;
}

}  // namespace

Result<int> list_deployments(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (args.has("recent") && !args.has("NAME"))
    return fail(Error(Errc::invalid_params, "--recent: NAME is missing")
                    .with("hint", "p2p_admin deploy ls web_check --recent"));
  const Result<Value> document = session.client().get("/deployments");
  if (!document) return fail(document.error());
  if (const Value& skipped = (*document)["skipped"]; skipped.is_object())
    for (const auto& [service, why] : skipped.as_object())
      cli.terminal.err(fmt::format("{}: this node cannot read its deployment: {}\n",
                                   cell_text(Value(service)), cell_text(why)));
  if (args.has("NAME") && (cli.output != OutputFormat::csv || args.has("recent")))
    return show_one_deployment(cli, session.client(), *document, args.text("NAME"), args.has("recent"));
  if (is_machine_readable(cli.output)) {
    print_list(cli, deployment_list, *document);
    return 0;
  }
  Value rows = Value::array();
  std::string notes;  // below the table, which would cut them to the width of the terminal
  for (const Value& deployment : (*document)["deployments"].as_array()) {
    rows.push_back(deployment_list_row(deployment));
    notes += deployment_notes(deployment);
  }
  const Value list{{"deployments", std::move(rows)}};
  if (args.has("NAME")) return show_row(cli, deployment_list, list, "deployment", args.text("NAME"));
  print_list(cli, deployment_list, list);
  cli.output == OutputFormat::csv ? cli.terminal.err(notes) : cli.terminal.out(notes);
  return 0;
}

}  // namespace p2p
