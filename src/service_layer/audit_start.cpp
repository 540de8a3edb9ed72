#include "service_layer/audit_start.hpp"

#include <array>
#include <memory>

namespace p2p {
namespace {

/// Unlike RequestCopy, with the body and all headers.
struct WholeRequest {
  explicit WholeRequest(const Request& original)
      : http(original.http),
        path_params{std::string(original.path_params[0]), std::string(original.path_params[1])},
        request{.http = http.request(),
                .headers = RequestHeaders::read(http.request().fields),
                .route = original.route,
                .path_params = {path_params[0], path_params[1]},
                .caller = original.caller,
                .trace = original.trace,
                .span = original.span,
                .parent = original.parent,
                .trace_flags = original.trace_flags,
                .trace_state = original.trace_state,
                .started = original.started} {
    if (original.headers.accept_encoding.empty()) request.headers.accept_encoding = {};  // see run_idempotent
  }

  HttpRequestCopy http;
  std::array<std::string, 2> path_params;
  Request request;
};

}  // namespace

bool is_start_recorded(ApiContext& api, const Request& request, HttpExchange& exchange, std::string action,
                       std::string object) {
  constexpr std::string_view consequence = "nothing was changed";
  if (request.audit_call != 0) return true;
  if (!api.node.audit().writable()) {
    respond_error(api, request, exchange, api.node.audit().cannot_record(consequence));
    return false;
  }
  if (request.caller == nullptr || request.caller->role != Role::admin) return true;
  auto copy = std::make_shared<WholeRequest>(request);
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
