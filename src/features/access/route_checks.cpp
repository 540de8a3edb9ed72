#include "access/route_checks.hpp"

#include "access/access.hpp"
#include "feature/service_impact.hpp"
#include "model/value_text.hpp"

namespace p2p {

Route checked_first(RouteCheck check, Route route) {
  route.handler = [check = std::move(check), handler = std::move(route.handler)](
                      ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (auto passed = check(api, request); !passed)
      return respond_error(api, request, exchange, passed.error());
    handler(api, request, exchange);
  };
  return route;
}

RouteCheck needs_users(const AccessControl* control) {
  return [control](ApiContext&, const Request&) {
    return control == nullptr ? fail(no_users()) : Result<void>();
  };
}

Result<void> prepare_removal(NoBody&, ChangeCall& call) {
  call.event.object = call.path_param().substr(0, 64);
  return ImpactOptions::prepare(call);
}

std::vector<std::string> ignored_member_warnings(const ChangeCall& call) {
  constexpr std::size_t max_named = 20;
  if (call.ignored.empty()) return {};
  return {"ignored members of the request: " + names_text(call.ignored, max_named) +
          "; check their spelling and types"};
}

}  // namespace p2p
