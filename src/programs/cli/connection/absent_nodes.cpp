#include "cli/connection/absent_nodes.hpp"

#include "base/log/log_line.hpp"
#include "bridge/node_selector.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "model/absent_machines.hpp"

namespace p2p {
namespace {

bool names_one_node(const std::string& term) { return !term.starts_with('!') && !is_pattern(term); }

}  // namespace

NodeRows readable_node_rows(P2PClient& client) {
  const Result<Value> document = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  return document ? read_node_rows((*document)["nodes"]) : NodeRows();
}

std::vector<std::string> absent_node_texts(const std::vector<std::string>& names, const NodeRows& rows,
                                           Absent kind) {
  std::vector<std::string> texts;
  for (const std::string& name : names) {
    if (rows.empty() || !names_one_node(name)) continue;
    const NodeSelector select = NodeSelector{.nodes = {name}}.resolved(rows);
    bool is_known = false;
    for (const NodeRow& row : rows) {
      if (!select.matches(row)) continue;
      is_known = true;
      if (row.is_off() && kind != Absent::unknown) texts.push_back(off_machine_text(row.id, row.status));
    }
    if (!is_known && kind != Absent::off) texts.push_back(unknown_node_text(name));
  }
  return texts;
}

void warn_of_absent_nodes(CliContext& cli, P2PClient& client, const std::vector<std::string>& names,
                          Absent kind) {
  if (std::ranges::none_of(names, names_one_node)) return;
  for (const std::string& text : absent_node_texts(names, readable_node_rows(client), kind))
    cli.terminal.err("note: " + escape_control(text) + '\n');
}

std::string shown_outcome(const Value& row) {
  const bool is_unknown =
      row["outcome"] == Value("unreachable") && row["error"]["data"]["code"] == Value("node_not_found");
  return is_unknown ? "unknown" : cell_text(row["outcome"]);
}

std::string absence_word(const Value& row) {
  return row["outcome"] == Value("dead") ? "off" : shown_outcome(row);
}

}  // namespace p2p
