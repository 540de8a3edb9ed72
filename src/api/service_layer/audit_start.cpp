#include "service_layer/audit_start.hpp"

#include <memory>

namespace p2p {

bool is_start_recorded(ApiContext& api, const Request& request, HttpExchange& exchange, std::string action,
                       std::string object) {
  constexpr std::string_view consequence = "nothing was changed";
  if (request.audit_call != 0) return true;
  // Where rules apply, a user with a lower role does an administrator's work.
  const bool waits =
      request.caller != nullptr && (request.caller->role == Role::admin || request.route->policy.rules != 0);
  if (!(waits ? api.node.audit().writable() : api.node.audit().has_room())) {
    respond_error(api, request, exchange, api.node.audit().cannot_record(consequence));
    return false;
  }
  if (!waits) return true;
  auto copy = std::make_shared<WholeRequestCopy>(request);
  copy->request.audit_call = api.node.audit().record_start(
      make_audit_event(request, std::move(action), std::move(object)),
      [&api, &exchange, copy, consequence](bool written) {
        const Request& again = copy->request;
        const LogScope scope({again.trace, again.span});
        if (api.runner.revocations().is_revoked(*again.caller))
          return respond_error(api, again, exchange, Error(Errc::unauthenticated, "revoked"));
        if (written) return again.route->handler(api, again, exchange);
        respond_error(api, again, exchange, api.node.audit().cannot_record(consequence));
      });
  return false;
}

}  // namespace p2p
