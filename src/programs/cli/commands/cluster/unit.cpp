// unit VERB: units of systemd on many nodes, through the service `system` of each.
#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <p2p/convert.hpp>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/broadcast.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/commands/jobs/unit_job.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "jobs/planning/job_plan.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_logs = 5;  // on the screen; -o json has all

/// "active (running)", or why the unit has not the state asked for.
std::string unit_text(const Value& result) {
  if (const Value& reason = result["reason"]; reason.is_string() && !reason.as_string().empty())
    return cell_text(reason);
  const std::string active = cell_text(result["active_state"]), sub = cell_text(result["sub_state"]);
  std::string text = sub == "-" || sub.empty() ? active : fmt::format("{} ({})", active, sub);
  const Value &action = result["action"], &file = result["unit_file_state"];
  if (file.is_string() && file != Value("") &&
      (action == Value("enable") || action == Value("disable") || file == Value("masked")))
    text += ", " + cell_text(file);
  return text;
}

Result<Value> unit_body(const Invocation& args) {
  Value body{{"method", "system/service_action"},
             {"params", {{"service_name", args.text("NAME")}, {"action", args.command->name}}}};
  if (args.command->name == "status") return body;
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  // --batch implies --max-failures 0.
  if (args.has("batch") || args.has("max-failures"))
    body.set("max_failures", parse_amount(args.text("max-failures", "0")));
  // So that each node can still say how far its unit is. In batches nobody knows how much time is left for each.
  const auto limit = args.duration("timeout", {});
  if (!limit) return fail(limit.error());
  if (args.has("timeout") && !args.has("batch"))
    body.set("timeout_ms",
             std::max<std::int64_t>(1, limit->count() - std::min<std::int64_t>(limit->count() / 10, 1000)));
  const auto pause = args.duration("batch-wait", {});
  if (!pause) return fail(pause.error());
  if (args.has("batch-wait")) body.set("batch_wait_ms", pause->count());
  return body;
}

/// The request of POST /jobs that does what this broadcast would.
Value unit_job_body(const Invocation& args, const Value& broadcast) {
  // A status is only planned, and its batches are those of any action.
  Value body{{"unit",
              {{"name", args.text("NAME")},
               {"action", args.command->name == "status" ? "start" : args.command->name}}}};
  // With the margin, it is this command's limit that ends a followed job, and not that of one machine.
  const std::chrono::seconds margin(args.values_of("detach").empty() ? 10 : 0);
  if (args.has("timeout"))
    body.set("timeout_ms", (args.duration("timeout", {}).value_or(std::chrono::seconds(0)) + margin).count());
  for (const char* member : {"select", "batch", "batch_wait_ms", "max_failures", "timeout_ms"})
    if (!broadcast[member].is_null()) body.set(member, broadcast[member]);
  return body.set("attached", args.values_of("detach").empty());
}

/// The nodes of a broadcast's dry run, which also tells which of them are draining.
struct UnitPlan {
  Value document;
  std::vector<std::string> all, live, off;
};

Result<UnitPlan> plan_unit(P2PClient& client, Value body) {
  Result<Value> document = client.post("/admin/broadcast", body.set("dry_run", true));
  if (!document) return fail(document.error());
  UnitPlan plan{*std::move(document), {}, {}, {}};
  for (const Value& row : plan.document["results"].as_array()) {
    plan.all.push_back(cell_text(row["node_id"]));
    const bool is_absent = row["outcome"] == Value("dead") || row["outcome"] == Value("unreachable");
    (is_absent ? plan.off : plan.live).push_back(plan.all.back());
  }
  return plan;
}

Result<Value> plan_unit_batches(P2PClient& client, Value job, const std::vector<std::string>& live) {
  if (live.empty()) return Value{{"nodes", Value::array()}, {"batches", Value::array()}};
  select_exactly(job.set("dry_run", true), live);
  return post_job(client, job);
}

/// A status is no job, so the node is not asked for a plan.
Result<Value> status_batches(const Value& job, const std::vector<std::string>& live) {
  const Result<JobSpec> spec = read_job_spec(job);
  if (!spec) return fail(spec.error());
  return to_response(plan_document(plan_job(*spec, live, JobMachines())));
}

/// "2 nodes", or "1 of 3 nodes (1 denied, 1 unknown)".
std::string permitting_nodes_text(const Value& job, std::size_t live) {
  const std::size_t denied = obstacle_nodes(job["denied"]).size(),
                    unknown = obstacle_nodes(job["unchecked"]).size();
  std::vector<std::string> others;
  if (denied > 0) others.push_back(fmt::format("{} denied", denied));
  if (unknown > 0) others.push_back(fmt::format("{} unknown", unknown));
  if (others.empty()) return quantity(live, "node");
  return fmt::format("{} of {} ({})", live - denied - unknown, quantity(live, "node"),
                     fmt::join(others, ", "));
}

void print_unit_warnings(CliContext& cli, const Value& job) {
  print_job_warnings(cli, job);
  for (const char* member : {"denied", "unchecked"})
    for (std::size_t i = 0; i < job[member].size(); ++i)
      if (const Value& hint = job[member][i]["hint"]; hint.is_string())
        cli.terminal.note("hint:  " + cell_text(hint) + '\n');
}

Result<int> print_unit_plan(const Invocation& args, CliContext& cli, P2PClient& client, const Value& body) {
  Result<UnitPlan> plan = plan_unit(client, body);
  if (!plan) return fail(plan.error());
  const Result<Value> job = args.command->name == "status"
                                ? status_batches(unit_job_body(args, body), plan->live)
                                : plan_unit_batches(client, unit_job_body(args, body), plan->live);
  if (!job) return fail(job.error());
  if (args.command->name != "status") print_unit_warnings(cli, *job);
  if (is_machine_readable(cli.output)) {
    for (const char* member : {"denied", "unchecked"})
      if ((*job)[member].is_array()) plan->document.set(member, (*job)[member]);
    print_document(cli.terminal, cli.output, plan->document.set("batches", (*job)["batches"]));
  } else if (cli.output == OutputFormat::name) {
    for (const std::string& node : plan->all) cli.terminal.out(node + '\n');
  } else if (cli.output == OutputFormat::csv) {
    cli.terminal.out(csv_line({"NODE"}));
    for (const std::string& node : plan->all) cli.terminal.out(csv_line({node}));
  } else {
    cli.terminal.out(batch_lines(*job) + obstacle_lines(*job));
    if (!plan->off.empty()) cli.terminal.out(fmt::format("off      {}\n", fmt::join(plan->off, ", ")));
    cli.terminal.out(fmt::format("dry run, nothing was changed: would {} {} on {}\n", args.command->name,
                                 args.text("NAME"), permitting_nodes_text(*job, plan->live.size())));
  }
  return plan->all.empty() && !args.has("allow-empty") ? exit_nothing_matched : 0;
}

/// On a protected context, and when several nodes are meant without having been named: asks, and then acts on exactly the
/// nodes that were shown.
Result<void> confirm_unit(const Invocation& args, CliContext& cli, NodeSession& session, Value& body) {
  const bool names_nodes = selectors_of(args).size() > 0;
  if (args.command->name == "status" || args.has("yes") || (names_nodes && !session.is_protected()))
    return {};
  const Result<UnitPlan> plan = plan_unit(session.client(), body);
  if (!plan) return fail(plan.error());
  if (plan->all.empty()) return {};
  select_nodes(body, plan->all);
  if (plan->live.size() <= 1 && !session.is_protected()) return {};
  if (const auto job = plan_unit_batches(session.client(), unit_job_body(args, body), plan->live))
    print_unit_warnings(cli, *job);
  return confirm_nodes(args, cli, session, fmt::format("unit {} {}", args.command->name, args.text("NAME")),
                       plan->all);
}

/// A status succeeds as a call even when it says that the unit has failed.
bool has_failed(const Value& row) {
  const Value& result = row["result"];
  if (!result.is_object()) return false;
  return result["success"] == Value(false) || (result["reason"].is_string() && result["reason"] != Value(""));
}

/// The last log lines of the units that have failed; equal ones once.
void print_logs(CliContext& cli, const BroadcastResults& results) {
  std::vector<std::pair<std::string, std::string>> logs;  // the nodes, and their lines
  for (std::size_t at = 0; at < results.total(); ++at) {
    const Value& row = results.row(at);
    if (!has_failed(row) || row["result"]["log"].size() == 0) continue;
    std::string lines;
    for (const Value& line : row["result"]["log"].as_array()) lines += "  " + cell_text(line) + '\n';
    const auto same = std::ranges::find(logs, lines, &std::pair<std::string, std::string>::second);
    if (same == logs.end())
      logs.emplace_back(cell_text(row["node_id"]), std::move(lines));
    else
      same->first += ", " + cell_text(row["node_id"]);
  }
  for (std::size_t i = 0; i < std::min(logs.size(), max_logs); ++i)
    cli.terminal.out(fmt::format("\n{}:\n{}", logs[i].first, logs[i].second));
  if (logs.size() > max_logs)
    cli.terminal.out(fmt::format("\nand {} from other nodes; use -o json to see all logs\n",
                                 quantity(logs.size() - max_logs, "more log")));
}

/// Lines such as "hint:  web-1, web-2: ...": each text that `text_of` finds in the rows once, with its nodes.
std::string lines_by_text(const BroadcastResults& results, std::string_view label,
                          const Value& (*text_of)(const Value& row)) {
  std::map<std::string, std::string> nodes_of;
  for (std::size_t at = 0; at < results.total(); ++at) {
    const Value& text = text_of(results.row(at));
    if (!text.is_string() || text.as_string().empty()) continue;
    std::string& nodes = nodes_of[cell_text(text)];
    nodes += (nodes.empty() ? "" : ", ") + cell_text(results.row(at)["node_id"]);
  }
  std::string lines;
  for (const auto& [text, nodes] : nodes_of) {
    std::string line = text, selector = nodes;
    std::erase(selector, ' ');
    if (line.ends_with("--node NODE")) line.replace(line.rfind(' ') + 1, line.npos, selector);
    lines += fmt::format("{}{}: {}\n", label, nodes, line);
  }
  return lines;
}

const Value& warning_of_row(const Value& row) { return row["result"]["warning"]; }
const Value& hint_of_row(const Value& row) { return row["error"]["data"]["hint"]; }

/// A table may group rows and shorten their names, so the machines that are off are named once more.
void name_off_machines(CliContext& cli, const BroadcastResults& results) {
  std::vector<std::string> off;
  for (std::size_t at = 0; at < results.total(); ++at)
    if (const Value& row = results.row(at);
        row["outcome"] == Value("dead") && row["error"]["data"]["sent"] == Value(false))
      off.push_back(cell_text(row["node_id"]));
  if (!off.empty())
    cli.terminal.err(
        fmt::format("not reached: {} (off), so the action did not run there; use --status alive to skip "
                    "machines that are off\n",
                    fmt::join(off, ", ")));
}

// ---------------------------------------------------------------- ls

constexpr Column unit_columns[] = {
    {.title = "UNIT", .member = "unit", .min_width = 20},
    {.title = "STATE", .member = "state", .cell = Cell::state},
    {.title = "NODES", .member = "nodes", .min_width = 12},
    {.title = "DESCRIPTION", .member = "description", .min_width = 12, .drop_order = 1},
};

std::string unit_summary(const Value& document) {
  return fmt::format("{} on {}", quantity(document["unit_count"].get<std::size_t>(), "unit"),
                     quantity(document["node_count"].get<std::size_t>(), "node"));
}

constexpr ListLayout unit_list{"units", "unit ls", unit_columns, &unit_summary, nullptr, false};

/// One row for each unit and state, with the nodes that have it.
Value grouped_units(const Value& document, bool names_all_nodes) {
  struct Group {
    std::string description, nodes;
    std::size_t count = 0;
  };
  std::map<std::pair<std::string, std::string>, Group> groups;
  std::map<std::string, bool> names;
  std::size_t node_count = 0;
  for (const Value& row : document["results"].as_array()) {
    if (!row["result"]["services"].is_array()) continue;
    ++node_count;
    for (const Value& unit : row["result"]["services"].as_array()) {
      const std::string name = cell_text(unit["name"]);
      names[name] = true;
      Group& group =
          groups[{name, fmt::format("{} ({})", cell_text(unit["active"]), cell_text(unit["sub"]))}];
      group.description = string_or_empty(unit["description"]);
      group.nodes += (group.count++ == 0 ? "" : ", ") + cell_text(row["node_id"]);
    }
  }
  Value rows = Value::array();
  for (const auto& [key, group] : groups)
    rows.push_back(Value{{"unit", key.first},
                         {"state", key.second},
                         {"nodes", group.count == node_count && node_count > 1 && !names_all_nodes
                                       ? fmt::format("all {}", node_count)
                                       : group.nodes},
                         {"description", group.description}});
  return Value{{"units", std::move(rows)}, {"unit_count", names.size()}, {"node_count", node_count}};
}

/// On stderr, each node that has not answered. Returns their number.
std::size_t note_failures(CliContext& cli, const Value& document) {
  std::size_t failed = 0;
  for (const Value& row : document["results"].as_array()) {
    if (row["success"] == Value(true)) continue;
    ++failed;
    cli.terminal.err(fmt::format("{}: {}: {}\n", cell_text(row["node_id"]), shown_outcome(row),
                                 cell_text(row["error"]["message"])));
  }
  return failed;
}

/// On stderr, each node that has more units than it has listed.
void note_truncated_lists(CliContext& cli, const Value& document) {
  for (const Value& row : document["results"].as_array()) {
    const Value &total = row["result"]["total"], &listed = row["result"]["services"];
    if (total.kind() == Value::Kind::integer && std::cmp_greater(total.as_int(), listed.size()))
      cli.terminal.err(fmt::format("{}: only {} of {} units are listed; use a narrower PATTERN\n",
                                   cell_text(row["node_id"]), listed.size(), total.as_int()));
  }
}

int report_unit_results(const Invocation& args, CliContext& cli, NodeSession& session,
                        const BroadcastResults& results) {
  if (results.total() == 0) return args.has("allow-empty") ? 0 : exit_nothing_matched;
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide) print_logs(cli, results);
  name_off_machines(cli, results);
  cli.terminal.err(lines_by_text(results, "warning: ", &warning_of_row));
  cli.terminal.note(lines_by_text(results, "hint:  ", &hint_of_row));
  if (session.client().cancelled()) return exit_interrupted;
  for (std::size_t at = 0; at < results.total(); ++at)
    if (results.row(at)["outcome"] != Value("ok") || has_failed(results.row(at))) return exit_partial;
  return 0;
}

Result<int> run_unit_job(const Invocation& args, CliContext& cli, NodeSession& session, const Value& body) {
  Result<Value> job = post_job(session.client(), unit_job_body(args, body));
  if (!job && job.error().code() != Errc::node_not_found) return fail(job.error());
  if (args.has("detach")) return job ? print_detached(cli, *job) : report_no_match(args, cli);
  if (!job) {  // the empty result still names the machines that lack a fact of --where
    Result<UnitPlan> plan = plan_unit(session.client(), body);
    if (!plan) return fail(plan.error());
    job = plan->document.set("nodes", Value::array()).set("status", "done");
  }
  const auto follow = [&](const LineHandler& take) {
    return follow_unit_job(args, cli, session, *job, take);
  };
  return report_unit_results(args, cli, session,
                             show_as_broadcast(cli, session.client().loop(), follow, &unit_text));
}

Result<int> act_on_unit(const Invocation& args, CliContext& cli) {
  Result<Value> body = unit_body(args);
  if (!body) return fail(body.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  if (!(*session)->deadline()) (*session)->client().set_timeout((*session)->timeout());
  if (auto known = check_selection(args, cli, **session); !known) return fail(known.error());
  select_machines(args, *body);
  if (args.has("dry-run")) return print_unit_plan(args, cli, (*session)->client(), *body);
  if (auto agreed = confirm_unit(args, cli, **session, *body); !agreed) return fail(agreed.error());
  if (args.command->name != "status") return run_unit_job(args, cli, **session, *body);
  const Result<BroadcastResults> results = show_broadcast(args, cli, **session, *std::move(body), &unit_text);
  if (!results) return fail(results.error());
  return report_unit_results(args, cli, **session, *results);
}

Result<int> list_units(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (auto known = check_selection(args, cli, session, UnknownNodes::allow); !known)
    return fail(known.error());
  Value body{{"method", "system/list_services"},
             {"params", {{"pattern", args.text("PATTERN", "*.service")}, {"limit", 1000}}}};
  select_machines(args, body);
  const Result<Value> document = session.client().post("/admin/broadcast", body);
  if (!document) return fail(document.error());
  if (cli.output == OutputFormat::json || cli.output == OutputFormat::yaml)
    print_document(cli.terminal, cli.output, *document);
  else
    print_list(cli, unit_list, grouped_units(*document, cli.output == OutputFormat::csv));
  note_truncated_lists(cli, *document);
  if (note_failures(cli, *document) > 0) return exit_partial;
  if ((*document)["results"].size() == 0) return args.has("allow-empty") ? 0 : exit_nothing_matched;
  return 0;
}

constexpr Argument acted_unit{
    .name = "NAME", .purpose = "the name of the unit, such as nginx or backup.timer", .required = true};
constexpr Option unit_dry_run{.names = "--dry-run",
                              .purpose = "print the nodes and batches without changing anything"};

}  // namespace

Command unit_command() {
  const Command status{
      .name = "status",
      .purpose = "show whether a systemd unit is running on each node",
      .run = &act_on_unit,
      .arguments = {acted_unit},
      .options = {unit_dry_run},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin unit status nginx --role worker"},
      .description =
          "Exits with status 7 if the unit has failed on a node, or if a node is off or did not respond.",
      .prints_list = true};
  const auto action = [](std::string_view name, std::string_view purpose, std::string_view example) {
    return Command{
        .name = name,
        .purpose = purpose,
        .run = &act_on_unit,
        .arguments = {acted_unit},
        .options = {{"--batch", "N|N%", "act on this many nodes at a time; implies --max-failures 0", "64"},
                    {"--batch-wait", "DUR", "wait this long between batches of nodes (see --batch)"},
                    {"--max-failures", "N|N%", "skip the remaining nodes when more than N have failed"},
                    unit_dry_run,
                    detach_job_option},
        .option_sets = fleet_change_options,
        .examples = {example},
        .description =
            "Waits on each node until the unit reaches the requested state. If the unit does not reach it, "
            "the reason and the unit's last log lines are printed. A node allows only the units in its "
            "system.services_allow setting; --dry-run names the nodes that would deny the action. Unless you "
            "select nodes, the command acts on all nodes.\n"
            "The action is a job, which Ctrl-C cancels. If you lose this terminal, the job stops, and `jobs "
            "retry` resumes it. With --detach it needs no terminal.\n"
            "Exits with status 7 if the action failed on a node or a machine is off (--status alive skips "
            "machines that are off), and with status 8 if no node matched."};
  };
  const Command ls{.name = "ls",
                   .purpose = "list the systemd units of all nodes with their states",
                   .run = &connected<list_units>,
                   .arguments = {{.name = "PATTERN",
                                  .purpose = "list only matching units, such as 'nginx*' or '*.timer'"}},
                   .option_sets = request_options | selector_options,
                   .examples = {"p2p_admin unit ls 'nginx*'"},
                   .prints_list = true};
  return {
      .name = "unit",
      .purpose = "manage systemd units on many nodes (status, restart, enable, ls and more)",
      .examples = {"p2p_admin unit status nginx", "p2p_admin unit restart nginx --node 'web-*' --batch 25%"},
      .subcommands = {status,
                      action("restart", "restart a systemd unit",
                             "p2p_admin unit restart nginx --node 'web-*' --batch 25%"),
                      action("start", "start a systemd unit", "p2p_admin unit start nginx --node web-1"),
                      action("stop", "stop a systemd unit", "p2p_admin unit stop nginx --node web-1"),
                      action("reload", "reload a systemd unit's configuration without restarting it",
                             "p2p_admin unit reload nginx --node 'web-[1-10]' --dry-run"),
                      action("enable", "make a systemd unit start at boot, without starting it now",
                             "p2p_admin unit enable nginx --role worker"),
                      action("disable", "keep a systemd unit from starting at boot, without stopping it now",
                             "p2p_admin unit disable backup.timer --node db-1"),
                      ls}};
}

}  // namespace p2p
