// Calls a method through a node.
#pragma once

#include <functional>
#include <string>

#include "client/p2p_client.hpp"

namespace p2p {

struct MethodCall {
  std::string method;  ///< "service.method" or "service/method"
  Value params = Value::object();
  std::string target{};   ///< `target` of the API: a node id or a role; empty: the contacted node chooses
  bool no_cache = false;  ///< run the method even if a result is cached
  /// Gets the items of a streamed result as they arrive. Without it they are returned as one array.
  std::function<bool(const Value& item)> on_item{};
  std::function<void(const Value& progress)> on_progress{};
};

struct CallOutcome {
  Value result;
  std::string node, path;  ///< where and how it ran: "web-1", "local"
  std::string trace_id;
  std::string age{};  ///< age of a cached result in seconds
  std::chrono::nanoseconds took{};
  bool streamed = false;          ///< the items were passed to on_item
  bool reported_failure = false;  ///< the result means failure, by the method's option `failed_if`
};

/// A call that was refused and has not run is repeated after the time that the node names, as far as the client's time
/// allows.
///
/// The result, or the method's error with its trace_id. The node gets the client's remaining time as the limit of the
/// call; for its response the client waits a little longer.
[[nodiscard]] Result<CallOutcome> call_method(P2PClient& client, const MethodCall& call);

}  // namespace p2p
