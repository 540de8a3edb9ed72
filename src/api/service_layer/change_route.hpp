// change_route: a route that changes something. It reads the body, reports errors and writes both audit records:
//
//   request -> read -> validate -> prepare -> audit start -> handler -> audit outcome -> response
//
//   change_route<Note, NoteRow>({.verb = "POST", .pattern = "/notes", .policy = manage_notes, .doc = {...}}, "note.set",
//                               [](const RouteChange<Note, NoteRow>& change) { change.done(save(change.body())); });
//
// The handler runs once, after the start record is on disk, so that a crash cannot hide a change. It calls `done` once, at
// once or later. The schemas in /openapi.json follow from the two documents.
//
// A body may have `std::string audit_object() const`; otherwise the records name the first path parameter. If it has
// `bool is_dry_run`, the route accepts dry runs, which are not recorded, and in which the handler must change nothing.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "model/documents/document.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {

/// The body of a route that does not read one.
struct NoBody {};

/// One request to such a route. It lives as long as a copy of its RouteChange.
class ChangeCall {
  WholeRequestCopy copy_;
  HttpExchange& exchange_;
  bool has_responded_ = false;

 public:
  ChangeCall(ApiContext& context, const Request& original, HttpExchange& exchange, const char* action);

  ApiContext& api;
  const Request& request;
  Query query;                       ///< empty unless the route declares parameters
  std::shared_ptr<void> body;        ///< see RouteChange::body
  std::vector<std::string> ignored;  ///< the unknown members of a lenient body
  /// `prepare` may change it for both records, the handler for the second. An empty outcome becomes "ok".
  AuditEvent event;
  /// The user, if the rule `review` has admitted this dry run. `request.caller` then has the admin role.
  CallerPtr reviewer{};
  bool is_dry_run = false;
  bool handler_records_outcome = false;  ///< for a change that consists of the second record
  int status = 200;                      ///< of a success

  /// A part of the path that matched braces.
  [[nodiscard]] std::string path_param(std::size_t index = 0) const {
    return std::string(request.path_params.at(index));
  }
  /// Records the outcome, and then responds. Only the first call counts.
  void finish(Result<Value> result);
};

template <class In, class Out>
class RouteChange {
 public:
  explicit RouteChange(std::shared_ptr<ChangeCall> call) : call_(std::move(call)) {}

  [[nodiscard]] const In& body() const { return *static_cast<const In*>(call_->body.get()); }
  [[nodiscard]] ChangeCall& call() const { return *call_; }
  [[nodiscard]] std::string name() const { return call_->path_param(); }
  /// Only on routes that require a token.
  [[nodiscard]] const std::string& user() const { return call_->request.caller->subject; }
  void done(const Result<Out>& result) const {
    if (!result) return call_->finish(fail(result.error()));
    if constexpr (std::is_same_v<Out, Value>)
      call_->finish(*result);
    else
      call_->finish(to_response(*result));
  }
  /// So that it can be passed as a callback.
  void operator()(const Result<Out>& result) const { done(result); }

 private:
  std::shared_ptr<ChangeCall> call_;
};

/// The parts of change_route that depend on its types.
struct ChangeSteps {
  const char* action;
  std::shared_ptr<void> (*make_body)();
  std::function<Result<void>(ChangeCall&)> prepare;
  std::function<void(std::shared_ptr<ChangeCall>)> handle;
};
[[nodiscard]] Route route_with_steps(Route route, ChangeSteps steps);

/// `prepare` is optional: `Result<void>(In&, ChangeCall&)`. It authorises the caller, or completes the body or the audit
/// event, and must have no other effect. `Out` is Value only where another node's response is passed on.
template <class In, class Out, class Handler, class Prepare = std::nullptr_t>
[[nodiscard]] Route change_route(Route route, const char* action, Handler handler,
                                 Prepare prepare = nullptr) {
  if constexpr (!std::is_same_v<In, NoBody>) route.doc.body_type = &In::document;
  if constexpr (!std::is_same_v<Out, Value>) route.doc.response_type = &Out::document;
  route.reads_dry_run = requires { &In::is_dry_run; };
  auto prepare_call = [prepare](ChangeCall& call) -> Result<void> {
    [[maybe_unused]] In& body = *static_cast<In*>(call.body.get());
    if constexpr (requires { &In::audit_object; }) call.event.object = body.audit_object();
    if constexpr (requires { &In::is_dry_run; }) call.is_dry_run = body.is_dry_run;
    if constexpr (std::is_null_pointer_v<Prepare>) {
      (void)prepare;
      return {};
    } else {
      return prepare(body, call);
    }
  };
  return route_with_steps(
      std::move(route),
      {action, []() -> std::shared_ptr<void> { return std::make_shared<In>(); }, std::move(prepare_call),
       [handler](std::shared_ptr<ChangeCall> call) { handler(RouteChange<In, Out>(std::move(call))); }});
}

/// A Responder for a route that only reads. Name `Out::document` as the route's `response_type`.
template <class Out>
[[nodiscard]] auto document_responder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  return [respond = responder(api, request, exchange)](const Result<Out>& result) {
    respond(result ? Result<Value>(to_response(*result)) : fail(result.error()));
  };
}

}  // namespace p2p
