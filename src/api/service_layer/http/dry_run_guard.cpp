#include "service_layer/http/dry_run_guard.hpp"

#include <algorithm>

#include "service_layer/api_context.hpp"

namespace p2p {
namespace {

/// The POST routes that read `dry_run` from their body, and those that never change anything.
constexpr auto previewing_routes =
    std::to_array<std::string_view>({"/admin/broadcast", "/jobs", "/jobs/{id}/retry", "/cluster/config"});

/// Some handlers never read their body, so one that is malformed counts too.
bool asks_for_dry_run(std::string_view text, const json::Limits& limits) {
  if (text.empty()) return false;
  const Result<Value> body = json::parse(text, limits, 1);
  if (!body || !body->is_object()) return text.contains("dry_run");
  const Value& asked = (*body)["dry_run"];
  return !asked.is_null() && asked != Value(false);
}

Error dry_run_refusal(const Route& route) {
  if (std::ranges::count(route.query, "dry_run") > 0)
    return {Errc::invalid_request, "dry_run: this route does not read it from the body; nothing was changed",
            Value{{"hint", "move it to the URL: ?dry_run=true"}}};
  return {Errc::invalid_request, "dry_run: this route has no dry run; nothing was changed",
          Value{{"hint", "omit dry_run to make the change"}}};
}

}  // namespace

void guard_dry_runs(Route& route) {
  if (route.verb == "GET" || route.policy.access == Access::by_method || route.policy.access == Access::peer)
    return;
  const bool previews = route.reads_dry_run ||
                        (route.verb == "POST" && std::ranges::count(previewing_routes, route.pattern) > 0);
  route.handler = [checks_body = !previews && route.max_bytes == 0, handler = std::move(route.handler)](
                      ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (request.http.query.contains("dry_run") && !parse_query(api, request, exchange)) return;
    if (checks_body && asks_for_dry_run(request.http.body, api.settings.json))
      return respond_error(api, request, exchange, dry_run_refusal(*request.route));
    handler(api, request, exchange);
  };
}

}  // namespace p2p
