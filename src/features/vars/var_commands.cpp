#include "vars/var_commands.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/selection_arguments.hpp"

namespace p2p {
namespace {

std::string var_source_arguments(const VarEntry& source) {
  std::string text = ' ' + selection_arguments(source.selection);
  for (std::size_t at = text.find(" --"); at != std::string::npos; at = text.find(" --", at + 1))
    text.insert(at + 3, "from-");
  return text;
}

std::string var_services_argument(const VarEntry& entry) {
  return entry.services.empty() ? "" : fmt::format(" --for {}", fmt::join(entry.services, ","));
}

const VarEntry* find_live_var(const VarEntries& entries, const VarEntry& like) {
  const VarEntry* const found = find_var(entries, like);
  return found == nullptr || found->is_removed ? nullptr : found;
}

/// The writer's entries whose place a lost entry may have taken: its own earlier version, or else those that were removed.
std::vector<const VarEntry*> var_predecessors(const VarEntry& entry, const VarEntries& lost,
                                              const VarEntries& sent) {
  if (const VarEntry* const earlier = find_live_var(sent, entry)) return {earlier};
  std::vector<const VarEntry*> all;
  for (const VarEntry& other : lost)
    if (const VarEntry* const old = find_live_var(sent, other);
        old != nullptr && other.is_removed && other.name == entry.name)
      all.push_back(old);
  return all;
}

}  // namespace

std::string var_repeat_command(const VarEntry& entry, const VarEntry* source) {
  const std::string target = ' ' + selection_arguments(entry.selection);
  if (entry.is_removed) return "p2p_admin var rm " + entry.name + target;
  const bool moves = source != nullptr && source->selection != entry.selection;
  return "p2p_admin var set " + entry.name + (moves ? var_source_arguments(*source) : "") + target +
         var_services_argument(entry) + (entry.is_secret ? "" : " --plain");
}

std::string var_move_command(const VarEntry& entry, const Selection& target) {
  return "p2p_admin var move " + entry.name + var_source_arguments(entry) + ' ' + selection_arguments(target);
}

const VarEntry* lost_move_source(const VarEntry& entry, const VarEntries& lost, const VarEntries& sent) {
  if (entry.is_removed || entry.is_withheld) return nullptr;
  for (const VarEntry* const old : var_predecessors(entry, lost, sent))
    if (!old->is_withheld && old->value == entry.value && old->is_secret == entry.is_secret) return old;
  return nullptr;
}

/// The order keeps the writer's values for as long as they may be needed:
///
///  1. A move is repeated, which needs no value.
///  2. A new entry is set in place of a removed one. In two changes, the writer would have either no value or two rivals.
///  3. A removal is repeated, since the removed entry may hide the others.
///  4. The entry of the highest rank is set, since it hides the others.
std::string lost_var_advice(const std::string& name, const VarEntries& lost, const VarEntries& sent,
                            const std::string& machine) {
  const VarEntry *highest = nullptr, *removal = nullptr;
  for (const VarEntry& entry : lost) {
    if (entry.name != name) continue;
    if (const VarEntry* const source = lost_move_source(entry, lost, sent))
      return '`' + var_move_command(*source, entry.selection) +
             (source->services == entry.services ? "" : var_services_argument(entry)) + '`';
    if (entry.is_removed)
      removal = &entry;
    else if (highest == nullptr || entry.rank_on(machine) > highest->rank_on(machine))
      highest = &entry;
  }
  if (highest != nullptr && find_live_var(sent, *highest) == nullptr)
    if (const auto sources = var_predecessors(*highest, lost, sent); !sources.empty())
      return '`' + var_repeat_command(*highest, sources.front()) + '`';
  const VarEntry* const first = removal != nullptr ? removal : highest;
  if (first == nullptr) return {};
  // A machine that a move has left out sees only the removal.
  const bool may_be_moved = highest == nullptr && find_live_var(sent, *first) != nullptr;
  return '`' + var_repeat_command(*first) + '`' +
         (may_be_moved ? ", which deletes the stored value; if another machine recommends `var move` or `var "
                         "set` for it, run that instead"
                       : "");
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
