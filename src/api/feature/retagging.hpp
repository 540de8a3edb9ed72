// What a change of the setting node.tags costs the deployed services that select their machines by tag.
//
// Pure. Threads: any.
#pragma once

#include <span>
#include <string>

#include "fleet/availability.hpp"
#include "model/node_row.hpp"

namespace p2p {

/// `changes`: the texts of settings by name, as in a job of the kind `config`; null unsets one.
[[nodiscard]] bool changes_node_tags(const Value& changes);

/// The outages if the machines `ids` get `changes`. A machine whose setting is unset is taken to have no tags, since only it
/// knows those of its configuration file.
[[nodiscard]] Risks retagging_risks(const Availability& now, const NodeRows& rows,
                                    std::span<const std::string> ids, const Value& changes);

}  // namespace p2p
