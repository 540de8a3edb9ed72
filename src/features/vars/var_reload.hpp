// VarReload: where one service is in a reload for its variables, which `--reload` or its lack of config_changed() causes.
//
//   none ─▶ due ─▶ running ─▶ none
//                     └─────▶ failed      the previous version keeps running, with the previous values
//
// Pure. Threads: any.
#pragma once

#include <algorithm>
#include <set>

#include "vars/var_entry.hpp"

namespace p2p {

enum class VarReload { none, due, running, failed };

/// The state after the machine's entries have changed, for a service that reads `names`. A service that has been started with
/// a value is started again when that is undone, and so is one whose reload may have got the earlier values.
[[nodiscard]] inline VarReload next_var_reload(VarReload state, const std::set<std::string>& names,
                                               const VarEntries& before, const VarEntries& after) {
  const auto has_later_reload = [&names](const VarEntries& these, const VarEntries& others) {
    return std::ranges::any_of(these, [&](const VarEntry& entry) {
      const VarEntry* const other = find_var(others, entry);
      return entry.reloads && names.contains(entry.name) && (other == nullptr || other->stamp < entry.stamp);
    });
  };
  if (has_later_reload(after, before) || state == VarReload::running) return VarReload::due;
  if (state == VarReload::failed) return VarReload::none;
  if (!has_later_reload(before, after)) return state;
  return state == VarReload::due ? VarReload::none : VarReload::due;
}

}  // namespace p2p
