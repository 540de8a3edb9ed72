#include "cli/commands/upgrade/upgrade_plan.hpp"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "cli/commands/upgrade/upgrade_machine.hpp"
#include "cli/output/cells.hpp"
#include "deploy/package.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {
namespace {

std::string upgrade_program() { return fmt::format("p2p_admin {} ", upgrade_machine_verb); }

}  // namespace

std::string UpgradeCall::command() const {
  std::string line = upgrade_program() + action;
  for (const std::string& hash : hashes) line += ' ' + hash;
  if (hashes.empty()) return line;
  for (const std::string& hash : previous) line += " --previous=" + hash;
  return line + fmt::format(" --healthy-for {} --timeout {} --keep {}", healthy_for.count(), timeout.count(),
                            keep.count());
}

UpgradeCall UpgradeCall::of_command(std::string_view command) {
  UpgradeCall call;
  if (!command.starts_with(upgrade_program())) return call;
  for (const auto word : std::views::split(command.substr(upgrade_program().size()), ' ')) {
    const std::string_view text(word.begin(), word.end());
    if (call.action.empty()) call.action = text;
    if (is_package_hash(text)) call.hashes.emplace_back(text);
  }
  return call;
}

bool shares_machine(const Value& node, const Array& others) {
  return std::ranges::any_of(others,
                             [&](const Value& other) { return other["hostname"] == node["hostname"]; });
}

Value nodes_to_go_first(const Array& nodes, const Array& central, const std::vector<std::string>& canaries) {
  const auto is_in = [](const Array& rows, const Value& node) {
    return std::ranges::any_of(rows, [&](const Value& row) { return row["node_id"] == node["node_id"]; });
  };
  const auto is_coordinator = [](const Value& node) { return node["role"] == Value("coordinator"); };
  // A node that roams may leave, and one that dials out is hard to repair.
  const auto rank_as_canary = [&](const Value& node) {
    const bool has_work = std::ranges::count(canaries, cell_text(node["node_id"])) > 0;
    if (shares_machine(node, central) || is_off(node) || !has_work) return 0;
    return node["roaming"] == Value(true) ? 1 : node["dial_out"] == Value(true) ? 2 : 3;
  };
  Value first = Value::array();
  if (const auto canary = std::ranges::max_element(nodes, {}, rank_as_canary);
      canary != nodes.end() && rank_as_canary(*canary) > 0)
    first.push_back((*canary)["node_id"]);
  for (const bool is_self : {false, true})  // the job stands still while its own node restarts
    for (const Value& node : nodes)
      if (is_coordinator(node) && (node["self"] == Value(true)) == is_self) first.push_back(node["node_id"]);
  for (const Value& node : nodes)
    if (is_in(central, node) && !is_coordinator(node)) first.push_back(node["node_id"]);
  Array unselected = central;
  std::erase_if(unselected, [&](const Value& row) { return is_in(nodes, row); });
  for (const Value& node : nodes)
    if (!is_in(central, node) && shares_machine(node, unselected)) first.push_back(node["node_id"]);
  return first;
}

}  // namespace p2p
