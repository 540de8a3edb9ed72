// The selector `where`, which chooses machines by their facts. The coordinator has the facts, so the conditions are resolved
// to node ids once, before the handler of a route runs. The handler sees only the ids (NodeSelector::among), and its JSON
// response names the machines for which a condition could not be decided.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <vector>

#include <p2p/value.hpp>

#include "service_layer/route.hpp"

namespace p2p {

/// Gives each route that has the query parameter `tag` the parameters `label` and `where` too. A route that already has
/// `where` evaluates it itself. All of them refuse an exclusion that matches no machine.
[[nodiscard]] std::vector<Route> with_selectors(std::vector<Route> routes);

/// For a route whose body has the member `select`. `handler` gets a body in which `select.among` replaces `select.where`.
[[nodiscard]] RouteHandler with_where(RouteHandler handler);

using BodyHandler = std::function<void(ApiContext&, const Request&, HttpExchange&, Value body)>;
/// The same for a body that has been parsed.
void resolve_where_in(ApiContext& api, const Request& request, HttpExchange& exchange, Value body,
                      BodyHandler handler);

}  // namespace p2p
