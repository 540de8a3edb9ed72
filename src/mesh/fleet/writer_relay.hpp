// Requests that reach the writer through another coordinator. That one has seen the sender's certificate, and names the sender
// in the member `node` of a request on a second route, which only coordinators may use. A request is passed on at most once.
//
// Threads: the main loop.
#pragma once

#include "fleet/leadership.hpp"

namespace p2p {

/// The route on which coordinators pass on the requests of `direct`.
[[nodiscard]] constexpr PeerRoute relayed_route(PeerRoute direct, std::string_view pattern) {
  direct.pattern = pattern;
  direct.scope = "admin:nodes";
  return direct;
}

/// The coordinators other than this node, the presumed writer first.
[[nodiscard]] std::vector<std::string> paths_to_writer(const Peers& peers, const Leadership& leadership);
/// None unless this node is a coordinator that knows another one as the writer, and that one accepts relayed requests.
[[nodiscard]] std::optional<std::string> writer_to_relay_to(const Peers& peers, const Leadership& leadership);
/// Passes on a request of the node `from`. overloaded while its previous one on this route is in flight.
void relay_request(Peers& peers, const PeerRoute& route, const std::string& from, PeerMessage message,
                   NodeDone done);

/// The writer's result as part of a response, so that its refusal cannot be mistaken for a failure on the way.
[[nodiscard]] Value result_row(Result<Value> result);
/// None if the row is invalid.
[[nodiscard]] std::optional<Result<Value>> read_result_row(const Value& row);

using RelayedHandler = std::function<void(const std::string& node, const Value& body, NodeDone reply)>;
/// Like Peers::handle, for a `relayed_route`.
void handle_relayed(Peers& peers, const Leadership& leadership, const PeerRoute& route,
                    RelayedHandler handler);

}  // namespace p2p
