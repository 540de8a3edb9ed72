// audit: who did what, on all nodes. audit verify: whether their audit logs are complete and unchanged.
// audit acknowledge: accepts what verify has found.
#include <algorithm>
#include <array>
#include <map>
#include <span>

#include <fmt/format.h>
#include <p2p/convert.hpp>

#include "audit/audit_chain.hpp"
#include "base/time/calendar_time.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/broadcast.hpp"
#include "cli/commands/records/audit_lines.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr std::int64_t default_records = 50, max_records = 10'000, page_size = 1000;
constexpr std::chrono::seconds follow_interval{2};
constexpr std::chrono::minutes acknowledge_timeout{10};  // the node reads its whole log

/// GET /cluster/audit with the filters of the command line.
QueryBuilder audit_query(const Invocation& args) {
  QueryBuilder query("/cluster/audit");
  add_selectors(args, query);
  for (const char* filter : {"user", "about", "action"})
    if (args.has(filter)) query.add(filter, args.text(filter));
  return query;
}

/// The nodes whose records are missing, on stderr. False when there is one.
bool note_missing(CliContext& cli, const Value& nodes) {
  bool complete = true;
  for (const Value& node : nodes.as_array()) {
    if (node["outcome"] == Value("ok")) continue;
    complete = false;
    cli.terminal.err(
        fmt::format("{}: {}{}\n", cell_text(node["node_id"]), shown_outcome(node),
                    node["error"].is_object() ? ": " + cell_text(node["error"]["message"]) : ""));
  }
  return complete;
}

/// These do not change the exit status: they never respond again, so every later command would fail.
void note_retired(CliContext& cli, const Value& document) {
  constexpr std::size_t max_named = 10;
  const Value& rows = document["retired"];
  const std::size_t named = std::min(rows.size(), max_named);
  if (named == 0) return;
  std::string names;
  for (std::size_t i = 0; i < named; ++i) {
    const Value& time = rows[i]["retired_at"];
    names += fmt::format("{}{} ({}{})", i == 0 ? "" : ", ", cell_text(rows[i]["node_id"]),
                         cell_text(rows[i]["reason"]),
                         time.is_string() ? ' ' + cell_text(time).substr(0, 10) : "");
  }
  if (const auto total = document["retired_total"].get<std::size_t>(0); total > named)
    names += fmt::format(" and {} more", total - named);
  cli.terminal.err("the records of retired machines are missing: " + names +
                   "; they are in audit.jsonl on those machines, or in their backups\n");
}

/// A node may respond for the first page and fail for a later one.
void add_failed_nodes(Value& document, const Value& page) {
  Array nodes = document["nodes"].as_array();
  for (const Value& later : page["nodes"].as_array())
    if (later["outcome"] != Value("ok"))
      std::ranges::replace_if(
          nodes, [&](const Value& node) { return node["node_id"] == later["node_id"]; }, later);
  document.set("nodes", Value(std::move(nodes)));
}

/// The last `wanted` records, oldest first, as the document of the API. With a `cursor`, those before it.
Result<Value> fetch_audit(P2PClient& client, const QueryBuilder& filters, std::int64_t wanted,
                          std::string cursor = {}) {
  Value document;
  Array rows;
  do {
    QueryBuilder query = filters;
    query.add("limit", std::to_string(std::clamp<std::int64_t>(
                           wanted - static_cast<std::int64_t>(rows.size()), 1, page_size)));
    if (!cursor.empty()) query.add("cursor", cursor);
    Result<Value> page = client.get(query.text());
    if (!page) return page;
    const std::size_t before = rows.size();
    for (const Value& row : (*page)["audit"].as_array()) rows.push_back(row);
    cursor = (*page)["next_cursor"].is_string() ? (*page)["next_cursor"].as_string() : std::string();
    if (document.is_null())
      document = *std::move(page);
    else
      add_failed_nodes(document, *page);
    if (rows.size() == before) break;
  } while (!cursor.empty() && static_cast<std::int64_t>(rows.size()) < wanted);
  if (static_cast<std::int64_t>(rows.size()) > wanted) rows.resize(static_cast<std::size_t>(wanted));
  Value sorted = Value::array();
  for (auto row = rows.rbegin(); row != rows.rend(); ++row) sorted.push_back(std::move(*row));
  document.set("audit", std::move(sorted));
  document.set("truncated", !cursor.empty());
  document.set("next_cursor", cursor.empty() ? Value() : Value(cursor));
  return document;
}

/// Enough records for the last `wanted` lines of a table, in which several records may share a line.
Result<Value> fetch_audit_lines(P2PClient& client, const QueryBuilder& filters, std::int64_t wanted) {
  // The filters may exclude the start of a job or a shell, so the search for it is limited.
  constexpr std::int64_t max_look_back = 2000;
  std::int64_t most = max_records;
  Result<Value> document = fetch_audit(client, filters, std::min(2 * wanted + default_records, most));
  while (document && (*document)["truncated"] == Value(true)) {
    const Value& records = (*document)["audit"];
    const auto count = static_cast<std::int64_t>(records.size());
    AuditLines lines;
    if (const Array entries = lines.entries(records); std::ssize(entries) > wanted) {
      const auto needs_older = [&](const Value& entry) {
        return lines.lacks_start(entry) ||
               entry["ts"].as_string() < records.as_array().front()["ts"].as_string();
      };
      if (std::ranges::none_of(std::span(entries).last(static_cast<std::size_t>(wanted)), needs_older)) break;
      most = std::min(most, count + max_look_back);
    }
    if (count >= most) break;
    Result<Value> older = fetch_audit(client, filters, std::min(3 * count, most - count),
                                      (*document)["next_cursor"].as_string());
    if (!older) return older;
    Array all = (*older)["audit"].as_array();
    const bool has_grown = !all.empty();
    all.insert(all.end(), records.as_array().begin(), records.as_array().end());
    document->set("audit", Value(std::move(all)));
    for (const char* member : {"truncated", "next_cursor"}) document->set(member, (*older)[member]);
    add_failed_nodes(*document, *older);
    if (!has_grown) break;
  }
  return document;
}

/// Prints records and remembers the last one of each node, so that none is shown twice.
class AuditPrinter {
 public:
  explicit AuditPrinter(CliContext& cli) : cli_(cli) {}

  void print(const Value& records, std::size_t last_lines = SIZE_MAX) {
    // A record from a clock that was far ahead must not hide those that follow it.
    const std::string soon = rfc3339(cli_.clock.wall() + std::chrono::seconds(5));
    for (const Value& record : records.as_array()) {
      std::int64_t& last = last_[cell_text(record["node"])];
      last = std::max(last, record["seq"].as_int());
      if (record["ts"].as_string() <= soon) newest_ = std::max(newest_, record["ts"].as_string());
    }
    if (cli_.output == OutputFormat::csv) return cli_.terminal.out(lines_.csv(records));
    if (cli_.output == OutputFormat::table || cli_.output == OutputFormat::wide)
      return cli_.terminal.out(lines_.text(records, table_style(cli_), last_lines));
    for (const Value& record : records.as_array())
      print_document(cli_.terminal, OutputFormat::ndjson, record);
  }

  void print_new(const Value& records) {
    Value fresh = Value::array();
    for (const Value& record : records.as_array())
      if (is_new(record)) fresh.push_back(record);
    if (fresh.size() > 0) print(fresh);
  }

  /// From when on further records can come: clocks of nodes differ by a few seconds.
  [[nodiscard]] std::string since(WallTime start) const {
    const auto newest = read_rfc3339(newest_);
    return rfc3339(newest.value_or(start) - std::chrono::seconds(10));
  }
  void start_at(WallTime start) { start_ = rfc3339(start); }

 private:
  [[nodiscard]] bool is_new(const Value& record) const {
    const auto last = last_.find(cell_text(record["node"]));
    if (last != last_.end()) return record["seq"].as_int() > last->second;
    return record["ts"].as_string() >= start_;
  }

  CliContext& cli_;
  AuditLines lines_;
  std::map<std::string, std::int64_t> last_;
  std::string newest_, start_;
};

Result<int> follow_audit(const Invocation& args, CliContext& cli, P2PClient& client, AuditPrinter& printer) {
  const WallTime start = cli.clock.wall();
  printer.start_at(start);
  while (client.wait(follow_interval) && !cli.terminal.reader_has_gone()) {
    QueryBuilder query = audit_query(args);
    query.add("since", printer.since(start));
    const Result<Value> document = fetch_audit(client, query, max_records);
    if (!document) return fail(document.error());
    if ((*document)["truncated"] == Value(true))
      cli.terminal.err(
          "--- records arrived faster than this command could print them: some may be missing here; list "
          "them with p2p_admin audit --since TIME ---\n");
    printer.print_new((*document)["audit"]);
  }
  return client.cancelled() ? exit_interrupted : 0;
}

/// "complete" only when witnesses have confirmed the end of the log, and nothing is missing before it.
std::string verdict_text(const Value& result) {
  if (result["success"] != Value(true)) return cell_text(result["reason"]);
  std::string notes;
  if (result["removed"].is_string()) notes += "; " + cell_text(result["removed"]);
  if (result["gaps"].is_array())
    for (const Value& gap : result["gaps"].as_array()) notes += "; " + cell_text(gap);
  if (result["unchecked"].is_string())
    notes += "; the end of the log is not confirmed: " + cell_text(result["unchecked"]);
  const bool is_complete = notes.empty();
  if (result["earlier_installation"] == Value(true))
    notes +=
        "; an earlier installation of p2p_admin used this node name and had its own audit log, which was not "
        "checked (expected if the machine was reinstalled or replaced)";
  return fmt::format("{}, {}unchanged{}", quantity(result["records"].get<std::size_t>(), "record"),
                     is_complete ? "complete and " : "", notes);
}

/// A copy of an audit log, or that of a node on this machine.
Result<int> verify_file(CliContext& cli, const std::string& file) {
  const Result<AuditVerdict> verdict = verify_audit_log(file);
  if (!verdict) return fail(verdict.error());
  Value result = verdict->document();
  result.set("unchecked",
             "a file is checked without asking other nodes for the latest record, so records removed from "
             "its end would go unnoticed");
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, result);
  else if (cli.output == OutputFormat::csv)
    cli.terminal.out(csv_line({"FILE", "RESULT"}) + csv_line({file, verdict_text(result)}));
  else
    cli.terminal.out(verdict_text(result) + '\n');
  return verdict->broken ? 1 : 0;
}

void warn_of_action(CliContext& cli, const Value& warnings) {
  for (std::size_t i = 0; i < warnings.size(); ++i)
    cli.terminal.err("warning: " + cell_text(warnings[i]) + '\n');
}

Result<int> show_audit(const Invocation& args, CliContext& cli) {
  if (args.has("until") && args.has("follow"))
    return fail(Errc::invalid_params, "--until: it cannot be combined with --follow; omit one of them");
  const auto tail = args.number("tail", args.has("since") ? max_records : default_records, 0, max_records);
  if (!tail) return fail(tail.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, !args.has("follow"));
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (auto checked = check_selection(args, cli, **session, UnknownNodes::allow); !checked)
    return fail(checked.error());
  QueryBuilder query = audit_query(args);
  for (const char* limit : {"since", "until"})
    if (args.has(limit)) query.add(limit, args.past_time(limit, cli.clock.wall()));
  const bool counts_lines = cli.output == OutputFormat::table && *tail > 0;
  Result<Value> document = counts_lines ? fetch_audit_lines(client, query, *tail)
                                        : fetch_audit(client, query, std::max<std::int64_t>(*tail, 1));
  if (!document) return fail(document.error());
  if (*tail == 0) document->set("audit", Value::array());
  const bool whole = cli.output == OutputFormat::json || cli.output == OutputFormat::yaml;
  AuditPrinter printer(cli);
  if (whole)
    print_document(cli.terminal, cli.output, *document);
  else
    printer.print((*document)["audit"], static_cast<std::size_t>(*tail));
  const bool has_older = (*document)["truncated"] == Value(true);
  const std::int64_t lines = counts_lines ? std::ssize(AuditLines().entries((*document)["audit"])) : *tail;
  if (has_older && lines < *tail)
    cli.terminal.err(fmt::format("older records are not shown, only the last {}; narrow the filters\n",
                                 (*document)["audit"].size()));
  else if ((has_older || lines > *tail) && !args.has("tail"))
    cli.terminal.err(
        fmt::format("older records are not shown, only the last {}; {}\n", *tail,
                    *tail < max_records ? "use --tail N or --since to see more" : "narrow the filters"));
  note_retired(cli, *document);
  const bool complete = note_missing(cli, (*document)["nodes"]);
  if ((*document)["audit"].size() == 0 && *tail > 0 && (*document)["nodes"].size() > 0)
    cli.terminal.note("no record matches\n");
  warn_of_action(cli, std::as_const(*document)["warnings"]);
  if (args.has("follow") && !whole) return follow_audit(args, cli, client, printer);
  if ((*document)["nodes"].size() == 0) return args.has("allow-empty") ? 0 : exit_nothing_matched;
  return complete ? 0 : exit_partial;
}

Result<int> verify_audit_logs(const Invocation& args, CliContext& cli) {
  if (args.has("FILE")) return verify_file(cli, args.text("FILE"));
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  if (!(*session)->deadline()) (*session)->client().set_timeout((*session)->timeout());
  if (auto checked = check_selection(args, cli, **session, UnknownNodes::allow); !checked)
    return fail(checked.error());
  Value body{{"method", "system/verify_audit"}};
  select_machines(args, body);
  const Result<BroadcastResults> results =
      show_broadcast(args, cli, **session, std::move(body), &verdict_text);
  if (!results) return fail(results.error());
  if ((*session)->client().cancelled()) return exit_interrupted;
  if (results->total() == 0) return args.has("allow-empty") ? 0 : exit_nothing_matched;
  int status = 0;
  for (std::size_t at = 0; at < results->total(); ++at) {
    const Value& result = results->row(at)["result"];
    if (result["success"] != Value(true)) status = exit_partial;
    if (result["success"] == Value(false) && result["witnesses"].is_array())
      cli.terminal.note(
          fmt::format("once you know why records are missing or changed, run: p2p_admin audit acknowledge {} "
                      "--reason TEXT\n",
                      cell_text(results->row(at)["node_id"])));
  }
  return status;
}

int warn_of_unacknowledged(CliContext& cli, const Value& response) {
  if (const Value& unchecked = response["unchecked"]; unchecked.is_string())
    cli.terminal.err(fmt::format("the end of the log is not confirmed: {}\n", cell_text(unchecked)));
  if (response["has_more"] != Value(true)) return 0;
  cli.terminal.err(
      "the audit log has more missing or changed records than were acknowledged; run the command again to "
      "acknowledge the rest\n");
  return exit_partial;
}

Result<int> acknowledge_audit_gap(const Invocation& args, CliContext& cli) {
  if (!args.has("reason"))
    return fail(Errc::invalid_params, "--reason: is missing; explain why records are missing or changed");
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (!(*session)->deadline()) client.set_timeout(acknowledge_timeout);
  const std::string node = args.text("NODE");
  const std::string route = "/admin/nodes/" + percent_encoded(node) + "/audit/acknowledge";
  const Value request{{"reason", args.text("reason")}};
  if (args.has("dry-run")) {
    const Result<Value> plan = client.post(dry_run_target(route), request);
    const int status = plan ? warn_of_unacknowledged(cli, *plan) : 0;
    const Result<int> end = report_dry_run(cli, plan);
    return end ? Result<int>(status) : end;
  }
  const Result<Value> done = client.post(route, request);
  if (!done) return fail(done.error());
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, *done);
  } else {
    for (const Value& fault : (*done)["acknowledged"].as_array())
      cli.terminal.out(fmt::format("{}: acknowledged: {}\n", node, cell_text(fault)));
    if ((*done)["acknowledged"].size() == 0) cli.terminal.out(node + ": there is nothing to acknowledge\n");
  }
  return warn_of_unacknowledged(cli, *done);
}

}  // namespace

Command audit_command() {
  const Command verify{
      .name = "verify",
      .purpose = "check on each node that no record of the audit log was changed or removed",
      .run = &verify_audit_logs,
      .arguments = {{.name = "FILE",
                     .purpose = "check this local audit.jsonl file instead of the nodes",
                     .value_kind = ValueKind::file}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin audit verify --node 'web-*'"},
      .description =
          "Each audit record contains the hash of the previous record, and other nodes store the latest "
          "hash, so changed or removed records can be detected. Old records that were deleted by logrotate "
          "or because of the settings audit.max_age and audit.max_size are reported, but do not fail the "
          "check.\n"
          "Exits with status 7 if a node's log fails the check, or with status 1 if FILE does.",
      .prints_list = true};
  const Command acknowledge{
      .name = "acknowledge",
      .purpose = "accept the missing or changed records that `audit verify` reported",
      .run = &acknowledge_audit_gap,
      .arguments = {{.name = "NODE",
                     .purpose = "the node whose audit log failed `audit verify`",
                     .required = true,
                     .value_kind = ValueKind::node}},
      .options = {{"--reason", "TEXT", "why records are missing or changed (required)"}, dry_run_option},
      .option_sets = request_options,
      .examples = {"p2p_admin audit acknowledge web-1 --reason 'restored from the backup of 3 May'"},
      .description =
          "Adds a record to the node's audit log with your name, the reason and the problems that were "
          "found. After that, `audit verify` passes and mentions the acknowledgement. It fails again if more "
          "records are changed or removed."};
  return {
      .name = "audit",
      .purpose = "show who did what on all nodes (also: verify, acknowledge)",
      .run = &show_audit,
      .options = {{.names = "-f,--follow", .purpose = "keep printing new records until Ctrl-C"},
                  {"--since", "DUR|TIME",
                   "show records since this time: 30m, 2d, today or '2026-11-22 14:30'"},
                  {"--until", "DUR|TIME", "show records up to this time; a date means its first moment"},
                  {.names = "--user",
                   .value = "NAME",
                   .purpose = "show only the actions of this user; globs such as 'al*' are allowed",
                   .value_kind = ValueKind::user},
                  {.names = "--about",
                   .value = "NAME",
                   .purpose =
                       "show only this user's or group's logins, and changes to their role, rules and keys",
                   .value_kind = ValueKind::user},
                  {"--action", "GLOB",
                   "show only this command or these actions, such as cp, 'user rm', 'deploy*' or "
                   "system.execute_command"},
                  {"--tail", "N", "show the last N lines; N records with -o json or csv",
                   "50, or all with --since"}},
      .option_sets = request_options | selector_options,
      .examples = {"p2p_admin audit --since 2h --user alice",
                   "p2p_admin audit --about eve --since 30d --until 1d",
                   "p2p_admin audit --action 'deploy*' --node web-1 -o json", "p2p_admin audit verify"},
      .subcommands = {verify, acknowledge},
      .description =
          "Prints one line for each action that requires the operator or admin role, such as running a "
          "command or restarting a unit. The newest record is last. Changes show their old and new values. "
          "-o wide shows whole lines, and adds the user's role and "
          "address, and the trace id. An Ansible play has one line for each machine; to list its "
          "commands, add --action exec.command.\n"
          "Exits with status 7 if the records of a selected node could not be fetched.",
      .prints_list = true};
}

}  // namespace p2p
