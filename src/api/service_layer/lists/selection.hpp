// Resolves a selector and its conditions (`where`) to node ids, with or without an HTTP request. Threads: the main loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {

/// An exclusion such as `hostname!=db-1` that matches no machine is refused, unless it is part of a stored runbook.
enum class ConditionSource : std::uint8_t { request, stored };

/// The remarks in the match are only about the nodes that `others` selects.
void match_conditions(const ApiSettings& settings, NodeView& node, const Caller& by,
                      std::vector<std::string> conditions, NodeSelector others, ConditionSource source,
                      std::move_only_function<void(Result<FactMatch>)> done);

struct ResolvedSelection {
  Value select;  ///< with `among` instead of `where`
  FactMatch match;
};
/// The same for the member `select` of a request, which has `where`.
void resolve_selection(const ApiSettings& settings, NodeView& node, const Caller& by, Value select,
                       ConditionSource source, std::move_only_function<void(Result<ResolvedSelection>)> done);

/// The checks of selector_checks.hpp, for the body of a request that only reads. `"select": {}` counts as absent, because that is
/// how the command line of 1.5.0 asks about all machines.
[[nodiscard]] Result<void> check_select_of_question(const Value& body, const NodeRows& rows);

/// The ids that `select` chooses among the rows of GET /cluster/nodes, including nodes that have left; node_not_found if there
/// are none. `where` must have been resolved.
[[nodiscard]] Result<std::vector<std::string>> selected_node_ids(const Value& select, const NodeRows& rows);

}  // namespace p2p
