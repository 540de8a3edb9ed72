// The commands that errors and problems recommend, ready to be pasted into a shell. None has a value.
//
// Pure. Threads: any.
#pragma once

#include "vars/var_entry.hpp"

namespace p2p {

/// "p2p_admin var set KEY --label env=prod --for shop", which prompts for the value; `var rm` for a removed entry.
/// With a `source` that has other selectors, the command replaces that entry.
[[nodiscard]] std::string var_repeat_command(const VarEntry& entry, const VarEntry* source = nullptr);
/// "p2p_admin var move KEY --from-node a --from-node b --node a"
[[nodiscard]] std::string var_move_command(const VarEntry& entry, const Selection& target);
/// The move that takes these names out of the entry's `nodes`, or its removal if no machine would remain. `all` has the entries
/// whose selectors are taken.
[[nodiscard]] std::string var_withdrawal_command(const VarEntries& all, const VarEntry& entry,
                                                 const std::vector<std::string>& ids);

/// The writer's entry whose move would bring back `entry`, or null. `lost` has the machine's entries that are newer than the
/// writer's, and `sent` has the writer's.
[[nodiscard]] const VarEntry* lost_move_source(const VarEntry& entry, const VarEntries& lost,
                                               const VarEntries& sent);
/// The first command, in backquotes, that repeats the lost changes of a variable. Empty if it has none.
[[nodiscard]] std::string lost_var_advice(const std::string& name, const VarEntries& lost,
                                          const VarEntries& sent, const std::string& machine);

}  // namespace p2p
