// Refuses the selectors of a new request that would select more machines than their author meant: those that are null or
// empty, as after a lookup without results, and exclusions that exclude nothing, as after a typing mistake.
//
// Call these where a request arrives. What is stored, or comes from another node, was checked when it was new, and must keep
// its meaning after an excluded machine has been removed.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "bridge/node_selector.hpp"
#include "model/node_row.hpp"

namespace p2p {

/// invalid_params if `value` is null, blank, a lone `!` or an empty list, or has such an item. `name` is the subject of the
/// message.
[[nodiscard]] Result<void> check_selector_value(std::string_view name, const Value& value);

/// The same for a list with commas, in which `"$WEB,!db"` has an empty item if the variable is not set.
[[nodiscard]] Result<void> check_selector_list(std::string_view name, std::string_view list);

/// The same for the members `nodes` and `labels` of a rule or a mute. They may be absent. They may also be empty lists, which
/// is how their responses, and the requests of 1.5.0, write the one that is not used.
[[nodiscard]] Result<void> check_nodes_and_labels(const Value& body);

/// The same for the members `select` and `target_role` of a request, and for each member of `select`. They may be absent.
/// node_not_found if an empty list of nodes is the only selector.
[[nodiscard]] Result<void> check_select_member(const Value& body);

/// The entries of `nodes`, `labels` and `tags` in `select` that begin with `!`.
[[nodiscard]] NodeSelector exclusions_of(const Value& select);

/// invalid_params if an exclusion matches none of `rows`. The exclusions that `stored` has too are exempt: pass the selector
/// of the object that the request updates.
[[nodiscard]] Result<void> check_exclusions(const NodeSelector& select, const NodeRows& rows,
                                            const NodeSelector& stored = {});

/// The same for the `nodes` of a rule or a mute, in which a host name selects nothing.
[[nodiscard]] Result<void> check_id_exclusions(const std::vector<std::string>& nodes, NodeRows rows);

}  // namespace p2p
