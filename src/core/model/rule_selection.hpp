// Keeps a stored selection within a rule. Mutes and variables select machines anew whenever they are applied, also on nodes that
// know no such rule, so the limits of the rule must be part of the selection.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <span>

#include "model/rule.hpp"

namespace p2p {

/// `asked` with the rule's labels and exclusions, and its names unless `asked` has some. Whatever joins or is labelled later, the
/// result selects no machine that the rule does not. None if a name or glob of `asked` may reach beyond the rule's names.
[[nodiscard]] std::optional<Selection> selection_within(Selection asked, const Rule& rule);

/// Whether the selection is within the rule, or has only exact names, and the rule selects those machines now.
[[nodiscard]] bool is_within_rule(const Selection& selection, const Rule& rule,
                                  std::span<const RuleMachine> machines);

}  // namespace p2p
