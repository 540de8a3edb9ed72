#include "cli/output/changes.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"

namespace p2p {

std::string confirmation_text(const Value& response) {
  const Value &confirmed = response["confirmed"], &unreachable = response["unreachable"];
  std::string text, names;
  if (confirmed.kind() == Value::Kind::integer && confirmed.as_int() > 0)
    text = "; confirmed by " + quantity(static_cast<std::size_t>(confirmed.as_int()), "other node");
  std::set<std::string> explained;
  for (std::size_t i = 0; i < response["unsaved"].size(); ++i) {
    const Value& node = response["unsaved"][i];
    explained.insert(cell_text(node["node_id"]));
    text += fmt::format(
        "; {} enforces the change but could not save it ({}); fix the cause before you restart that node, or "
        "it will run without the change until it reconnects to the cluster",
        cell_text(node["node_id"]), cell_text(node["reason"]));
  }
  const Value& slow = response["slow"];
  for (std::size_t i = 0; i < slow.size(); ++i) explained.insert(cell_text(slow[i]));
  if (slow.size() > 0)
    text += fmt::format("; not confirmed yet: {} (alive but slow; the change is still being delivered)",
                        cell_text(slow));
  std::size_t count = 0;
  for (std::size_t i = 0; i < unreachable.size(); ++i)
    if (const std::string name = cell_text(unreachable[i]); !explained.contains(name))
      names += (count++ == 0 ? "" : ", ") + name;
  if (names.empty()) return text;
  return text + fmt::format("; unreachable: {} ({})", names,
                            count == 1 ? "it gets the change when it reconnects"
                                       : "they get the change when they reconnect");
}

int report_change(CliContext& cli, const Value& response, const std::string& what) {
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, response);
  else
    cli.terminal.out(what + confirmation_text(response) + '\n');
  if (const Value& off = response["off_since_upgrade"]; off.is_array() && !is_machine_readable(cli.output))
    cli.terminal.out(
        "these nodes have been off since before the cluster was upgraded, and are updated when they "
        "reconnect: " +
        cell_text(off) + '\n');
  if (const Value& ended = response["ended_tokens"]; ended.is_array() && !is_machine_readable(cli.output))
    cli.terminal.out("unused join and claim tokens that were also revoked: " + cell_text(ended) + '\n');
  return response["unreachable"].size() == 0 ? 0 : exit_partial;
}

int print_node_rows(CliContext& cli, const Value& response,
                    const std::function<std::string(const Value& result)>& text) {
  const Array& rows = response["results"].as_array();
  const auto is_successful = [](const Value& row) { return row["success"] == Value(true); };
  const std::size_t successful = static_cast<std::size_t>(std::ranges::count_if(rows, is_successful));
  std::size_t width = 0;
  for (const Value& row : rows) width = std::max(width, text_width(cell_text(row["node_id"])));
  if (is_machine_readable(cli.output)) {
    print_document(cli.terminal, cli.output, response);
  } else if (rows.empty()) {
    cli.terminal.out("no node matches\n");
  } else {
    for (const Value& row : rows)
      cli.terminal.out(
          fmt::format("{:<{}}  {:<13}  {}\n", cell_text(row["node_id"]), width, cell_text(row["outcome"]),
                      is_successful(row) ? text(row["result"]) : cell_text(row["error"]["message"])));
    cli.terminal.out(fmt::format("{} of {} ok\n", successful, rows.size()));
  }
  if (rows.empty()) return exit_nothing_matched;
  return successful == rows.size() || response["complete"] == Value(true) ? 0 : exit_partial;
}

}  // namespace p2p
