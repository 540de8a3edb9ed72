#include "service_layer/change_route.hpp"

#include <algorithm>
#include <utility>

#include "model/rights.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_audited_path_param = 256;  // bytes; longer than any valid name
constexpr std::string_view change_not_started = "nothing was changed";

Result<void> read_change(const ChangeSteps& steps, ChangeCall& call) {
  const Route& route = *call.request.route;
  if (!route.query.empty()) {
    Result<Query> query = Query::parse(call.request.http.query, route.query);
    if (!query) return fail(query.error());
    call.query = *std::move(query);
    call.query.fact_match = call.request.fact_match;
  }
  call.body = steps.make_body();
  if (const DocumentType* const type = route.doc.body_type) {
    const Result<Value> body = read_body(call.api, call.request);
    if (!body) return fail(body.error());
    if (auto read = decode_document(*type, DocumentForm::request, *body, call.body.get(), &call.ignored);
        !read)
      return read;
  }
  const Result<Preview> preview = preview_of(call.query);
  if (!preview) return fail(preview.error());
  call.is_dry_run = *preview != nullptr;
  return steps.prepare(call);
}

/// Other callers get no start record, so that logins and joins cannot fill the disk. Where rules apply, a user with a lower
/// role does an administrator's work.
bool needs_start_record(const Request& request) {
  return request.caller != nullptr &&
         (request.caller->role == Role::admin || request.route->policy.rules != 0);
}

bool is_sent_as_dry_run(ApiContext& api, const Request& request) {
  const Result<Query> query = Query::parse(request.http.query, request.route->query);
  if (query && preview_of(*query).value_or(nullptr) != nullptr) return true;
  const Result<Value> body = read_body(api, request);
  return body && (*body)["dry_run"] == Value(true);
}

/// A reviewer's dry run is that of an administrator, so that both see the same plan. For anything else the rule does not count.
Result<CallerPtr> caller_of_change(ApiContext& api, const Request& request) {
  const RoutePolicy& policy = request.route->policy;
  if (!policy.is_reviewable() || request.caller->role == Role::admin) return request.caller;
  const Rights& rights = api.runner.rights();
  if (rights.may_review(*request.caller) && is_sent_as_dry_run(api, request)) {
    auto reviewer = std::make_shared<Caller>(*request.caller);
    reviewer->role = Role::admin;
    return reviewer;
  }
  const auto others =
      static_cast<Actions>(rights.actions_held(*request.caller) & ~actions_of(Action::review));
  if (auto allowed = check_access(policy, *request.caller, others); !allowed) return fail(allowed.error());
  return request.caller;
}

void start_change(const ChangeSteps& steps, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<CallerPtr> caller = caller_of_change(api, request);
  if (!caller) return respond_error(api, request, exchange, caller.error());
  Request admitted = request;
  admitted.caller = *caller;
  const auto call = std::make_shared<ChangeCall>(api, admitted, exchange, steps.action);
  if (*caller != request.caller) call->reviewer = request.caller;
  if (auto read = read_change(steps, *call); !read)
    return respond_error(api, request, exchange, read.error());
  // Only the route knows for certain whether the query or the body decides.
  if (call->reviewer != nullptr && !call->is_dry_run)
    return respond_error(
        api, request, exchange,
        Error(Errc::forbidden, "a rule for review allows only dry runs", Value{{"reason", "rule"}}));
  NodeAudit& audit = api.node.audit();
  if (!(needs_start_record(request) ? audit.writable() : audit.has_room()))
    return respond_error(api, request, exchange, audit.cannot_record(change_not_started));
  if (call->is_dry_run || !needs_start_record(request)) return steps.handle(call);
  // Wrappers such as with_where call a copy of the route's handler, so `steps` ends with this call.
  call->event.call =
      audit.record_start(call->event, [handle = steps.handle, &audit, &exchange, call](bool written) {
        const LogScope scope({call->request.trace, call->request.span});
        if (!written)
          return respond_error(call->api, call->request, exchange, audit.cannot_record(change_not_started));
        if (call->api.runner.revocations().is_revoked(*call->request.caller))
          return call->finish(fail(Errc::unauthenticated, "revoked"));
        handle(call);
      });
}

}  // namespace

ChangeCall::ChangeCall(ApiContext& context, const Request& original, HttpExchange& exchange,
                       const char* action)
    : copy_(original),
      exchange_(exchange),
      api(context),
      request(copy_.request),
      event(make_audit_event(request, action, path_param().substr(0, max_audited_path_param))) {}

void ChangeCall::finish(Result<Value> result) {
  if (std::exchange(has_responded_, true)) return;
  const auto respond = [&context = api, &exchange = exchange_, copy = copy_request(request),
                        success = status](const Result<Value>& recorded) {
    if (!recorded) return respond_error(context, **copy, exchange, recorded.error());
    respond_json(context, **copy, exchange, *recorded, success);
  };
  if (is_dry_run || handler_records_outcome) return respond(result);
  api.node.audit().record_outcome(event, std::move(result), respond);
}

Route route_with_steps(Route route, ChangeSteps steps) {
  const auto add_error = [&errors = route.doc.errors](Errc code) {
    if (code != Errc::invalid_request && std::ranges::count(errors, code) == 0) errors.push_back(code);
  };
  if (route.doc.body_type != nullptr) add_error(route.doc.body_type->rules.invalid_value);
  add_error(Errc::audit_unavailable);
  route.handler = std::bind_front(&start_change, std::move(steps));
  return route;
}

}  // namespace p2p
