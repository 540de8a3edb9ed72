#include "access/route_checks.hpp"

#include "access/access.hpp"
#include "base/text/percent_encoding.hpp"
#include "feature/service_impact.hpp"
#include "model/rights.hpp"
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

Result<void> prepare_named_change(ChangeCall& call) {
  const std::string name =
      percent_decoded(call.path_param()).value_or(call.path_param());  // clients escape @ and :
  call.event.object = name.substr(0, 65);  // one more than any name has, so that a longer text names nothing
  return ImpactOptions::prepare(call);
}

Result<void> prepare_removal(NoBody&, ChangeCall& call) { return prepare_named_change(call); }

Result<void> admit_to_rights(ApiContext& api, const Request& request) {
  const Rights& rights = api.runner.rights();
  const bool is_review = request.route->policy.is_reviewable() && rights.may_review(*request.caller);
  const Result<CallerPtr> admitted =
      rights.admit(request.caller, {.action = is_review ? Action::review : Action::rights}, {});
  if (!admitted) return fail(admitted.error());
  if (request.caller->role == Role::admin) return {};
  if (!api.node.audit().writable()) return fail(api.node.audit().cannot_record("nothing was read"));
  const std::string path(request.route->pattern);
  const std::string reader = request.caller->subject + ' ' + request.caller->jti + ' ' + path;
  if (!api.audit_readers.begins_to_read(reader, api.clock.now())) return {};
  AuditEvent event = make_audit_event(request, "rights.read", path);
  event.caller = *admitted;
  event.outcome = "ok";
  api.node.audit().record(event);
  return {};
}

void record_login(const GrantedLogin& login, const char* method, AuditEvent& event) {
  event.caller = std::make_shared<const Caller>(
      Caller{.subject = login.user, .role = login.role, .jti = {}, .amr = method, .scopes = {}});
  event.params.set("user", login.user).set("role", role_name(login.role)).set("device_id", login.device.id);
  if (!login.device.name.empty()) event.params.set("device", login.device.name);
  if (!login.device.invited_by.empty()) event.params.set("invited_by", login.device.invited_by);
  login.differences.record_in(event.params);
}

Result<void> check_no_member_ignored(const ChangeCall& call) {
  constexpr std::size_t max_named = 20;
  std::vector<std::string> unknown = call.ignored;
  std::erase(unknown, "dry_run");  // any value but false has been refused already
  if (unknown.empty()) return {};
  return fail(Errc::invalid_params, "unknown or unused members of the request: " +
                                        names_text(unknown, max_named) + "; check their spelling and types");
}

}  // namespace p2p
