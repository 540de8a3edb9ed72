// The words for a machine that is off, and for a name that no machine has. Nodes and clients share them.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// "db-1 is off (left)". `status`: "dead" or "left".
[[nodiscard]] inline std::string off_machine_text(std::string_view id, std::string_view status) {
  return std::string(id) + " is off (" + std::string(status) + ')';
}

[[nodiscard]] inline std::string unknown_node_text(std::string_view name) {
  return "there is no node " + std::string(name);
}

/// For a selection that is stored, and so may name a machine that joins later: a warning for each term that is neither a glob,
/// nor an exclusion, nor the `id` of one of `machines`.
[[nodiscard]] std::vector<std::string> unknown_node_warnings(const std::vector<std::string>& terms,
                                                             const auto& machines) {
  std::vector<std::string> warnings;
  for (const std::string& term : terms)
    if (!term.starts_with('!') && term.find_first_of("*?[") == term.npos &&
        std::ranges::none_of(machines, [&](const auto& machine) { return machine.id == term; }))
      warnings.push_back(unknown_node_text(term));
  return warnings;
}

}  // namespace p2p
