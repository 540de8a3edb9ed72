// Reads many nodes for a route that lists something of the whole cluster. Each node checks the user's rights itself.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {

/// How long a node may take: one that has just died delays the others by no more.
inline constexpr std::chrono::milliseconds cluster_read_timeout{2000};

/// The user of `request`, who may call `method` of `system` even with a token whose scopes name no methods: those of the
/// route have been checked.
[[nodiscard]] CallerPtr cluster_reader(const Request& request, std::string_view method);

/// The options of the calls that read the nodes. Without a trace: they are no calls of the user, and neither the list of
/// the last calls nor the audit log of each node has them.
[[nodiscard]] CallOptions cluster_read_options(const Request& request);

/// Calls `method` of `system` on these nodes for the user of `request`. `on_row` gets each node's row as it arrives.
/// `done` gets the member `nodes` of the response: {"node_id", "outcome"} for each node, with its error if it has one.
void read_nodes(ApiContext& api, const Request& request, std::string_view method, Value params,
                std::vector<std::string> nodes, std::function<void(FanOutRow& row)> on_row,
                std::function<void(Array accounts)> done,
                std::chrono::milliseconds timeout = cluster_read_timeout);

/// The same for any caller. `cluster_read_origin` is that of a request.
void read_nodes(const Peers& peers, BroadcastOrigin origin, std::string_view method, Value params,
                std::vector<std::string> nodes, std::function<void(FanOutRow& row)> on_row,
                std::function<void(Array accounts)> done,
                std::chrono::milliseconds timeout = cluster_read_timeout);
[[nodiscard]] BroadcastOrigin cluster_read_origin(const Request& request, std::string_view method);

/// For a route that rules open to lower roles: forbidden unless the caller may call `method` of `system` on all of `nodes`. An empty
/// filter becomes the machines that the caller's rules select. Each node checks again. A stream must use the returned caller, so that it ends with those rules.
[[nodiscard]] Result<CallerPtr> admit_reader(const ApiContext& api, const Request& request,
                                             std::string_view method, const Value& params, NodeFilter& nodes);

}  // namespace p2p
