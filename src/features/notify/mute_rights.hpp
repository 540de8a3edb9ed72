// What a user with rules for `mute` may do. A mute selects machines anew whenever it is applied, also on coordinators that know no such
// rules, so the limits of the rule become part of its selection.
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

/// Whether the mute is within the rule, or has only exact names, and the rule selects those machines now.
[[nodiscard]] bool may_end_mute(const Selection& mute, const Rule& rule,
                                std::span<const RuleMachine> machines);

}  // namespace p2p
