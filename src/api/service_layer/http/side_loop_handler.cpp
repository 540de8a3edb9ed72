#include "service_layer/http/side_loop_handler.hpp"

namespace p2p {

void SideLoopHandler::on_request(const HttpRequest& request, HttpExchange& exchange) {
  // The snapshot must not change between the check whether the method is threadsafe and the call.
  const auto held_snapshot = runner_.hold_snapshot();
  if (is_for_this_loop(request)) return layer_.on_request(request, exchange);
  if (!main_loop_.send(request, exchange))
    layer_.reject(request, exchange,
                  Error(Errc::overloaded,
                        "the request was refused because too many requests are waiting for the node's main "
                        "event loop; try again in a second",
                        Value{{"retry_after", 1}, {"sent", false}}));
}

bool SideLoopHandler::is_for_this_loop(const HttpRequest& request) {
  constexpr std::string_view rpc = "/rpc/";
  if (request.method != "POST") {
    const Route* route = layer_.routes().match("GET", request.path).route;
    return route != nullptr && route->runs_on_side_loops;
  }
  if (!request.path.starts_with(rpc)) return false;
  if (request.has_header("idempotency-key")) return false;  // only the main loop keeps the keys
  if (request.has_header("cache-control")) return false;    // only the main loop can bypass the cache
  const std::string_view names = request.path.substr(rpc.size());
  const auto slash = names.find('/');
  return slash != names.npos && rpc_.may_run({names.substr(0, slash), names.substr(slash + 1)});
}

}  // namespace p2p
