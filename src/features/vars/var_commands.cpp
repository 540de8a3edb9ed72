#include "vars/var_commands.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/selection_arguments.hpp"

namespace p2p {

std::string var_repeat_command(const VarEntry& entry) {
  const std::string arguments = entry.name + ' ' + selection_arguments(entry.selection);
  if (entry.is_removed) return "p2p_admin var rm " + arguments;
  return "p2p_admin var set " + arguments +
         (entry.services.empty() ? "" : fmt::format(" --for {}", fmt::join(entry.services, ","))) +
         (entry.is_secret ? "" : " --plain");
}

std::string var_move_command(const VarEntry& entry, const Selection& target) {
  std::string source = ' ' + selection_arguments(entry.selection);
  for (std::size_t at = source.find(" --"); at != std::string::npos; at = source.find(" --", at + 1))
    source.insert(at + 3, "from-");
  return "p2p_admin var move " + entry.name + source + ' ' + selection_arguments(target);
}

std::string var_withdrawal_command(const VarEntries& all, const VarEntry& entry,
                                   const std::vector<std::string>& ids) {
  VarEntry rest = entry;
  std::vector<std::string>& names = rest.selection.nodes;
  std::erase_if(names, [&](const std::string& name) { return std::ranges::count(ids, name) > 0; });
  // Labels alone would select more machines than they do together with names.
  if (std::ranges::all_of(names, [](const std::string& name) { return name.starts_with('!'); }))
    return var_repeat_command({.name = entry.name, .selection = entry.selection, .is_removed = true});
  // Another entry may have the remaining selectors. An exclusion makes them differ, and selects the same machines.
  if (const VarEntry* const other = find_var(all, rest); other != nullptr && !other->is_removed)
    names.push_back('!' + ids.front());
  return var_move_command(entry, rest.selection);
}

}  // namespace p2p
