#include "cli/commands/vars/var_output.hpp"

#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"

namespace p2p {
namespace {

constexpr Column var_columns[] = {
    {.title = "NAME", .member = "name"},
    {.title = "VALUE", .member = "value", .min_width = 12},
    {.title = "SELECTORS", .member = "selection"},
    {.title = "FOR", .member = "for"},
    {.title = "VERSION", .member = "version", .cell = Cell::count},
    {.title = "SECRET", .member = "secret", .wide = true},
    {.title = "MACHINES", .member = "machines", .cell = Cell::count, .wide = true},
    {.title = "SET BY", .member = "set_by", .wide = true},
    {.title = "SET", .member = "set_at", .cell = Cell::ago, .wide = true},
};

std::string var_summary(const Value& document) { return quantity(document["vars"].size(), "variable"); }

std::string var_explanation(const Value& entry) {
  std::map<std::string, std::vector<std::string>> readers;  // by verdict
  for (std::size_t i = 0; i < entry["readers"].size(); ++i) {
    const Value& row = entry["readers"][i];
    readers[(row["applies"] == Value(true) ? "applies, because " : "") + cell_text(row["reason"])].push_back(
        row["service"].is_null() ? "jobs" : cell_text(row["service"]));
  }
  std::string text = entry["machines"] == Value(0) ? "selects no machine at present" : "";
  for (const auto& [verdict, names] : readers)
    text += fmt::format("{}for {}: {}", text.empty() ? "" : "; ", names_text(names, all_names), verdict);
  return text;
}

std::string var_change_line(const Value& change) {
  std::vector<std::string> names;
  std::set<std::string> sources;  // of a move
  const Value& first = change["vars"][0];
  for (std::size_t i = 0; i < change["vars"].size(); ++i) {
    const Value& entry = change["vars"][i];
    if (entry["removed"] == first["removed"])
      names.push_back(cell_text(entry["name"]));
    else
      sources.insert(cell_text(entry["selection"]));
  }
  const std::string status = cell_text(change["status"]), states = tally(change["nodes"], "state");
  std::string what = fmt::format("{} {} {}", first["removed"] == Value(true) ? "remove" : "set",
                                 names_text(names, status == "planned" ? all_names : names_on_screen),
                                 cell_text(first["selection"]));
  if (!sources.empty()) what += " in place of " + names_text({sources.begin(), sources.end()});
  if (status == "planned")
    return fmt::format("would {}{}; nothing was changed\n", what,
                       states.empty() ? "" : ", in batches of " + cell_text(change["batch"]));
  return fmt::format("{}: {}, version {}{}\n", status, what, cell_text(change["change_id"]),
                     states.empty() ? "" : " (" + states + ')');
}

/// One line for the machines that have reached the same state since `before`.
void print_var_progress(CliContext& cli, const Value& before, const Value& change) {
  if (cli.output == OutputFormat::ndjson) print_document(cli.terminal, cli.output, change);
  if (is_machine_readable(cli.output)) return;
  if (!string_or_empty(change["stalled"]).empty())
    cli.terminal.note("waiting: " + cell_text(change["stalled"]) + '\n');
  if (const Value& cause = change["waits_for"]; cause.is_string() && cause != before["waits_for"])
    cli.terminal.note("waiting for " + cell_text(cause) + '\n');
  const bool is_plan = change["status"] == Value("planned");
  std::map<std::string, std::vector<std::string>> machines;
  for (std::size_t i = 0; i < change["nodes"].size(); ++i) {
    const Value& row = change["nodes"][i];
    const std::string state = is_plan ? "selected" : cell_text(row["state"]);
    if (row != before["nodes"][i] && state != "waiting" && state != "settling")
      machines[state + (string_or_empty(row["note"]).empty() ? "" : ": " + cell_text(row["note"]))].push_back(
          cell_text(row["node_id"]));
  }
  for (const auto& [state, ids] : machines)
    cli.terminal.note(fmt::format("{}: {}\n", names_text(ids, all_names), state));
}

/// Waits until the change differs from `last`.
Result<Value> next_var_state(CliContext& cli, NodeSession& session, const Value& last) {
  constexpr std::chrono::milliseconds pause{200}, request_limit{10'000};
  constexpr std::chrono::minutes longest_step{3};  // a batch has two to apply a change
  const std::chrono::milliseconds healthy_for(
      last["healthy_for_ms"].kind() == Value::Kind::integer ? last["healthy_for_ms"].as_int() : 0);
  P2PClient& client = session.client();
  bool has_warned = false;
  for (const Instant began = cli.clock.now(); client.wait(pause);) {
    const auto left = session.deadline().value_or(cli.clock.now() + request_limit) - cli.clock.now();
    if (left <= left.zero()) return fail(Errc::timeout, "the change has not ended within --timeout");
    const auto limit = std::min(std::chrono::ceil<std::chrono::milliseconds>(left), request_limit);
    client.set_timeout(limit);
    Result<Value> change = client.get("/vars/changes/" + percent_encoded(cell_text(last["change_id"])));
    if (change && (*change)["vars"] != last["vars"])
      return fail(Errc::conflict, "the coordinator has lost this change, and another one has its version");
    if (change && *change != last) return change;
    const bool is_late = cli.clock.now() - began > longest_step + healthy_for;
    if (change && !is_late) continue;
    if (change) return fail(Errc::timeout, "the change makes no progress; see `p2p_admin status`");
    const Errc code = change.error().code();
    const bool may_pass = code == Errc::node_unreachable || code == Errc::unavailable ||
                          code == Errc::timeout || code == Errc::draining || code == Errc::rate_limited ||
                          code == Errc::overloaded;
    if (!may_pass || is_late) return change;
    if (!std::exchange(has_warned, true))
      cli.terminal.note("waiting: " + cell_text(Value(change.error().message())) + '\n');
    client.set_timeout(limit);
    session.fail_over();
  }
  return fail(interrupted_error());
}

}  // namespace

constinit const ListLayout var_list{"vars", "var ls", var_columns, &var_summary, &var_explanation, false};

void print_vars(CliContext& cli, Value document, bool is_for_node) {
  const bool is_table = cli.output == OutputFormat::table || cli.output == OutputFormat::wide;
  Array rows = document["vars"].as_array();
  for (Value& row : rows)
    if (is_table && row["secret"] == Value(true)) row.set("value", "(secret)");
  print_list(cli, var_list, document.set("vars", std::move(rows)));
  if (document["unreachable"].size() > 0)
    cli.terminal.err("note: no response from " + cell_text(document["unreachable"]) +
                     ", so the versions in use there are unknown\n");
  if (!is_table) return;
  for (std::size_t i = 0; i < document["uses"].size(); ++i) {
    const Value& use = document["uses"][i];
    const std::string text =
        fmt::format("{} on {} uses {} of {}", cell_text(use["service"]), cell_text(use["node_id"]),
                    use["version"].is_null() ? "no version" : "version " + cell_text(use["version"]),
                    cell_text(use["name"]));
    if (!string_or_empty(use["problem"]).empty())
      cli.terminal.out(fmt::format("problem: {}: {}\n", text, cell_text(use["problem"])));
    else if (is_for_node)
      cli.terminal.out(text + '\n');
  }
  const Value& change = document["change"];
  if (change["status"] == Value("running") || change["status"] == Value("undone"))
    cli.terminal.out("the latest change is " + var_change_line(change));
}

Result<Value> await_var_change(CliContext& cli, NodeSession& session, Value change) {
  while (change["status"] == Value("running")) {
    Result<Value> next = next_var_state(cli, session, change);
    session.client().set_timeout(session.timeout());
    if (!next) return next;
    if (!is_machine_readable(cli.output)) print_var_progress(cli, change, *next);
    change = *std::move(next);
  }
  return change;
}

Result<int> follow_var_change(CliContext& cli, NodeSession& session, Value change, std::string_view wanted) {
  const Value warnings = change["warnings"].is_array() ? change["warnings"] : Value::array();
  for (const Value& warning : warnings.as_array()) cli.terminal.err("warning: " + cell_text(warning) + '\n');
  const Value notes = change["notes"];
  for (std::size_t i = 0; i < notes.size(); ++i) cli.terminal.note("note: " + cell_text(notes[i]) + '\n');
  print_var_progress(cli, {}, change);
  while (change["status"] == Value("running")) {
    Result<Value> next = next_var_state(cli, session, change);
    if (!next) {
      cli.terminal.err(
          "the change may continue; see `p2p_admin var ls`, or undo it with `p2p_admin var cancel`\n");
      return fail(next.error());
    }
    print_var_progress(cli, change, *next);
    change = *std::move(next);
  }
  if (notes.is_array()) change.set("notes", notes);
  if (cli.output == OutputFormat::name)
    print_list(cli, var_list, change);
  else if (!is_machine_readable(cli.output))
    cli.terminal.out(differences_text(change) + var_change_line(change));
  else if (cli.output != OutputFormat::ndjson)
    print_document(cli.terminal, cli.output, change.set("warnings", warnings));
  const bool is_wanted = cell_text(change["status"]) == wanted;
  if (!is_wanted && !string_or_empty(change["error"]).empty())
    cli.terminal.err("error: " + cell_text(change["error"]) + '\n');
  std::map<std::string, std::vector<std::string>> failed;  // by cause
  for (std::size_t i = 0; i < change["nodes"].size(); ++i)
    if (const Value& row = change["nodes"][i]; row["state"] == Value("failed"))
      failed[cell_text(row["note"])].push_back(cell_text(row["node_id"]));
  if (change["status"] == Value("incomplete"))
    for (const auto& [cause, ids] : failed)
      cli.terminal.err(
          fmt::format("error: the change is stored, but has failed on {}: {}\n", names_text(ids), cause));
  return is_wanted && failed.empty() ? 0 : exit_partial;
}

}  // namespace p2p
