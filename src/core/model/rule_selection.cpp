#include "model/rule_selection.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool excludes_machines(const std::string& term) { return term.starts_with('!'); }
bool is_exact_machine_name(const std::string& term) {
  return term.find_first_of("*?[!") == std::string::npos;
}

bool is_among_rule_names(const std::string& term, const Rule& rule) {
  if (std::ranges::all_of(rule.nodes, excludes_machines) || std::ranges::count(rule.nodes, "*") > 0)
    return true;
  if (std::ranges::count(rule.nodes, term) > 0) return true;
  return is_exact_machine_name(term) && SelectionView{rule.nodes, {}}.selects({term});
}

}  // namespace

std::optional<Selection> selection_within(Selection asked, const Rule& rule) {
  const bool has_names = !std::ranges::all_of(asked.nodes, excludes_machines);
  for (const std::string& term : asked.nodes)
    if (!excludes_machines(term) && !is_among_rule_names(term, rule)) return std::nullopt;
  const auto add = [](std::vector<std::string>& terms, const std::string& term) {
    if (std::ranges::count(terms, term) == 0) terms.push_back(term);
  };
  const bool needs_names = !has_names && std::ranges::count(rule.nodes, "*") == 0;
  for (const std::string& term : rule.nodes)
    if (excludes_machines(term) || needs_names) add(asked.nodes, term);
  for (const std::string& term : rule.labels) add(asked.labels, term);
  asked.sort();
  return asked;
}

bool is_within_rule(const Selection& selection, const Rule& rule, std::span<const RuleMachine> machines) {
  if (selection_within(selection, rule) == selection) return true;
  return !selection.nodes.empty() && std::ranges::all_of(selection.nodes, [&](const std::string& term) {
    const auto machine = std::ranges::find(machines, term, &RuleMachine::id);
    return machine != machines.end() && rule.selects(*machine);
  });
}

}  // namespace p2p
