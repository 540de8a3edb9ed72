// The routes of /runbooks. Running one is a request to POST /jobs.
#include "jobs/runbooks/runbooks.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

/// A schedule runs commands, so a token that may not run them may not write runbooks either.
constexpr RoutePolicy runbook_policy(Actions rules) {
  RoutePolicy policy = policies::run_jobs;
  policy.rules = rules;
  return policy;
}

std::string runbook_in_path(const Request& request) {
  return std::string(request.path_params[0].substr(0, 64));
}

Result<Value> runbook_row(Runbooks& runbooks, const ApiContext& api, const CallerPtr& by,
                          const std::string& name) {
  const auto admitted = api.runner.rights().admit(by, {.action = Action::runbook, .object = name}, {});
  const Result<const Runbook*> runbook = admitted ? runbooks.find(name) : fail(admitted.error());
  if (!runbook) return fail(runbook.error());
  return runbooks.describe(**runbook, *by);
}

Result<Value> runbook_list(Runbooks& runbooks, const ApiContext& api, const CallerPtr& by, bool is_export) {
  if (auto allowed = check_access(runbook_policy(0), *by); is_export && !allowed)
    return fail(allowed.error());
  const Result<const RunbookTable*> table = runbooks.table();
  if (!table) return fail(table.error());
  if (is_export) return (*table)->exported();
  Array rows;
  for (const auto& [name, runbook] : (*table)->runbooks)
    if (api.runner.rights().admit(by, {.action = Action::runbook, .object = name}, {}))
      rows.push_back(runbooks.describe(runbook, *by));
  return Value{{"runbooks", std::move(rows)}};
}

void list_runbooks(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto query = parse_query(api, request, exchange))
    responder(api, request, exchange)(runbook_list(
        runbooks, api, request.caller, query->get("export") == "1" || query->get("export") == "true"));
}

void show_runbook(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  responder(api, request, exchange)(runbook_row(runbooks, api, request.caller, runbook_in_path(request)));
}

/// Responds when the outcome is in the audit log. Null until the start is, as for is_start_recorded.
NodeDone recorded_runbook_response(ApiContext& api, const Request& request, HttpExchange& exchange,
                                   const char* action, const std::string& object, Value definitions = {}) {
  if (!is_start_recorded(api, request, exchange, action, object)) return nullptr;
  return [&api, event = make_audit_event(request, action, object), definitions = std::move(definitions),
          respond = responder(api, request, exchange)](const Result<Value>& change) mutable {
    if (change && !definitions.is_null())
      event.params = Value{{"added", (*change)["added"]},
                           {"changed", (*change)["changed"]},
                           {"removed", (*change)["removed"]},
                           {"runbooks", definitions}};
    api.node.audit().record_outcome(event, change, respond);
  };
}

void apply_runbooks(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<RunbookChange> change = body ? RunbookChange::read(*body) : fail(body.error());
  if (!change) return respond_error(api, request, exchange, change.error());
  if (change->is_dry_run) return runbooks.change(*change, request.caller, responder(api, request, exchange));
  std::vector<std::string> names;
  for (const auto& [name, runbook] : change->set) names.push_back(name);
  if (auto done = recorded_runbook_response(api, request, exchange, "runbook.set", names_text(names),
                                            (*body)["runbooks"]))
    runbooks.change(*change, request.caller, std::move(done));
}

void remove_runbook(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string name = runbook_in_path(request);
  if (auto done = recorded_runbook_response(api, request, exchange, "runbook.remove", name))
    runbooks.change({.remove = name}, request.caller, std::move(done));
}

template <bool Pauses>
void pause_runbook(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string name = runbook_in_path(request);
  if (auto done = recorded_runbook_response(api, request, exchange,
                                            Pauses ? "runbook.pause" : "runbook.resume", name))
    runbooks.scheduler().set_paused(name, Pauses, request.caller->subject, std::move(done));
}

}  // namespace

std::vector<Route> runbook_routes(Runbooks& runbooks) {
  constexpr RoutePolicy reading = runbook_policy(actions_of(Action::runbook)), writing = runbook_policy(0);
  const std::vector errors{Errc::not_found, Errc::conflict, Errc::unavailable, Errc::audit_unavailable};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/runbooks", .handler = bound(&list_runbooks, runbooks), .policy = reading, .query = {"export"},
       .doc = {.id = "listRunbooks", .tag = "Administration", .summary = "List or export the runbooks that the caller may run",
               .response = "RunbookList", .errors = {Errc::unavailable}}},
      {.verb = "POST", .pattern = "/runbooks", .handler = bound(&apply_runbooks, runbooks), .policy = writing, .needs_writer = true,
       .doc = {.id = "applyRunbooks", .tag = "Administration", .summary = "Add or replace runbooks, all or none",
               .body = "RunbookRequest", .example = R"({"runbooks": [{"name": "uptime", "job": {"command": "uptime"}}]})",
               .response = "RunbookChange",
               .errors = {Errc::invalid_params, Errc::conflict, Errc::too_large, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/runbooks/{name}", .handler = bound(&show_runbook, runbooks), .policy = reading,
       .doc = {.id = "getRunbook", .tag = "Administration", .summary = "Get a runbook and the state of its schedule",
               .parameters = {{"name", "runbook_name"}}, .response = "Runbook", .errors = {Errc::not_found, Errc::unavailable}}},
      {.verb = "DELETE", .pattern = "/runbooks/{name}", .handler = bound(&remove_runbook, runbooks),
       .policy = writing, .needs_writer = true,
       .doc = {.id = "removeRunbook", .tag = "Administration", .summary = "Remove a runbook and its schedule",
               .parameters = {{"name", "runbook_name"}}, .response = "RunbookChange", .errors = errors}},
      {.verb = "POST", .pattern = "/runbooks/{name}/pause", .handler = bound(&pause_runbook<true>, runbooks),
       .policy = writing, .needs_writer = true,
       .doc = {.id = "pauseRunbook", .tag = "Administration", .summary = "Pause a runbook's schedule",
               .parameters = {{"name", "runbook_name"}}, .response = "Schedule", .errors = errors}},
      {.verb = "POST", .pattern = "/runbooks/{name}/resume", .handler = bound(&pause_runbook<false>, runbooks),
       .policy = writing, .needs_writer = true,
       .doc = {.id = "resumeRunbook", .tag = "Administration", .summary = "Resume a runbook's schedule",
               .parameters = {{"name", "runbook_name"}}, .response = "Schedule", .errors = errors}},
  };
  // clang-format on
}

}  // namespace p2p
