// logs --unit, --priority or --journal: prints the systemd journals of the machines (GET /cluster/journal).
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/commands/records/log_requests.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/csv.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/log_lines.hpp"

namespace p2p {
namespace {

Result<QueryBuilder> journal_filters(const Invocation& args, WallTime now) {
  for (const auto& [key, instead] : {std::pair{"logger", "--unit"}, {"level", "--priority"}})
    if (args.has(key))
      return fail(Errc::invalid_params,
                  fmt::format("--{} applies only to the nodes' own logs, not to the journal", key),
                  Value{{"hint", fmt::format("use {}", instead)}});
  QueryBuilder query("/cluster/journal");
  add_selectors(args, query);
  for (const char* key : {"unit", "priority", "grep", "since"})
    for (const std::string& value : args.all(key)) query.add(key, value);
  if (args.has("until")) query.add("until", args.past_time("until", now));
  return query;
}

/// Why a node gives no entries. The text does not begin with the node's name, which the caller prints.
std::string journal_failure_text(const std::string& node, const Value& outcome, const Value& message) {
  if (outcome == Value("dead")) return "the machine is off, or its node is not running";
  if (outcome == Value("no_such_method"))
    return "it runs an older release that cannot read the journal; upgrade p2p_admin there";
  const std::string text = cell_text(message.is_string() ? message : outcome);
  return text.starts_with(node + ": ") ? text.substr(node.size() + 2) : text;
}

/// Names on stderr the nodes of which entries are missing. Returns whether there are none.
bool report_missing_journals(const Invocation& args, CliContext& cli, const Value& accounts) {
  std::map<std::string, std::vector<std::string>> missing, partial, notes;  // the nodes for each reason
  for (const Value& account : accounts.as_array()) {
    const Value& error = account["error"];
    if (args.has("allow-empty") && error["data"]["code"] == Value(errc_name(Errc::node_not_found))) continue;
    const std::string node = cell_text(account["node_id"]);
    if (account["note"].is_string()) notes[cell_text(account["note"])].push_back(node);
    if (account["outcome"] == Value("timeout"))
      missing["it did not respond in time; if it is up, narrow the search with --since or --unit"].push_back(
          node);
    else if (account["outcome"] != Value("ok"))
      missing[journal_failure_text(node, account["outcome"], error["message"])].push_back(node);
    else if (account["warning"].is_string())
      partial[cell_text(account["warning"])].push_back(node);
  }
  for (const auto& [reason, nodes] : missing)
    cli.terminal.err(fmt::format("not included: {}: {}\n", names_text(nodes, all_names), reason));
  for (const auto& [reason, nodes] : partial)
    cli.terminal.err(fmt::format("incomplete: {}: {}\n", names_text(nodes, all_names), reason));
  for (const auto& [text, nodes] : notes)
    cli.terminal.err(fmt::format("note: {}: {}\n", names_text(nodes, all_names), text));
  return missing.empty() && partial.empty();
}

class JournalPrinter {
 public:
  explicit JournalPrinter(CliContext& cli) : cli_(cli) {}

  void print_heading() {
    if (cli_.output == OutputFormat::csv && !std::exchange(has_heading_, true))
      cli_.terminal.out(csv_line({"TIME", "NODE", "PRIORITY", "UNIT", "IDENTIFIER", "PID", "MESSAGE"}));
  }

  /// An entry, or a row of the stream that is about a node.
  void show(const Value& row) {
    print_heading();
    if (row["timestamp"].is_string()) return print_entry(row);
    const std::string node = cell_text(row["node"]);
    if (row["notice"].is_string())
      return remark((row["node"].is_null() ? "" : node + ": ") + cell_text(row["reason"]));
    if (row["outcome"].is_null()) return;
    if (row["outcome"] == Value("ok"))
      return remark(node + (silent_.erase(node) > 0 ? " is responding again; following its journal"
                                                    : " has joined; following its journal too"));
    silent_.insert(node);
    // The message of a lost call advises checking its effect, but reading a journal has none.
    const std::string why = row["outcome"] == Value("unreachable")
                                ? "it cannot be reached"
                                : journal_failure_text(node, row["outcome"], row["reason"]);
    remark(fmt::format("{} is not followed for now: {}", node, why));
  }

 private:
  void print_entry(const Value& entry) {
    if (is_machine_readable(cli_.output)) return print_document(cli_.terminal, OutputFormat::ndjson, entry);
    if (cli_.output != OutputFormat::csv)
      return cli_.terminal.out(journal_entry_text(entry, cli_.clock.wall(), cli_.terminal));
    cli_.terminal.out(csv_line({entry["timestamp"], entry["node"], entry["priority"], entry["unit"],
                                entry["identifier"], entry["pid"], journal_message(entry)}));
  }
  /// Also with --quiet, because a stream has no exit status that could say so.
  void remark(const std::string& text) { cli_.terminal.err("--- " + text + " ---\n"); }

  CliContext& cli_;
  std::set<std::string> silent_;
  bool has_heading_ = false;
};

Result<int> print_past_entries(const Invocation& args, CliContext& cli, P2PClient& client,
                               const QueryBuilder& filters, std::int64_t tail) {
  const Result<Value> found = fetch_log_pages(client, filters, "entries", tail + 1);  // are there more?
  if (!found) return fail(found.error());
  const Value& accounts = (*found)["nodes"];
  if (accounts.size() == 0 && !args.has("allow-empty")) return fail(no_node_matches());
  Array entries = (*found)["entries"].as_array();
  const bool truncated = std::cmp_greater(entries.size(), tail);
  if (truncated) entries.erase(entries.begin(), entries.end() - tail);
  if (cli.output == OutputFormat::json || cli.output == OutputFormat::yaml) {
    print_document(cli.terminal, cli.output,
                   Value{{"entries", Value(entries)},
                         {"total", entries.size()},
                         {"truncated", truncated},
                         {"nodes", accounts}});
  } else {
    JournalPrinter printer(cli);
    printer.print_heading();
    for (const Value& entry : entries) printer.show(entry);
  }
  if (truncated && !args.has("tail"))
    cli.terminal.err(fmt::format("older entries are not shown, only the last {}; use {} to see more\n", tail,
                                 tail < max_log_lines ? "--tail N or --since" : "--until"));
  if (!report_missing_journals(args, cli, accounts)) return exit_partial;
  if (entries.empty() && !truncated) cli.terminal.note("no entry matches\n");
  return 0;
}

}  // namespace

bool asks_for_journal(const Invocation& args) {
  return args.has("journal") || args.has("unit") || args.has("priority");
}

Result<int> show_journal(const Invocation& args, CliContext& cli, std::int64_t tail) {
  const Result<QueryBuilder> filters = journal_filters(args, cli.clock.wall());
  if (!filters) return fail(filters.error());
  const Result<std::unique_ptr<NodeSession>> opened = NodeSession::open(args, cli, !args.has("follow"));
  if (!opened) return fail(opened.error());
  NodeSession& session = **opened;
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  JournalPrinter printer(cli);
  if (args.has("follow")) session.cancel_without_reader(cli.terminal);
  const Result<int> code =
      args.has("follow")
          ? follow_log_rows(args, cli, session, *filters, [&printer](const Value& row) { printer.show(row); })
          : print_past_entries(args, cli, session.client(), *filters, tail);
  return code;
}

}  // namespace p2p
