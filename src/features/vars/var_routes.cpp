// The routes of /vars. None returns a secret, and the audit log gets only names, selectors and versions.
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_vars{.min_role = Role::admin, .scope = "admin:services"};

/// Responds when the outcome is in the audit log.
NodeDone recorded_var_response(ApiContext& api, const Request& request, HttpExchange& exchange,
                               const char* action, const std::string& object) {
  return [&api, event = make_audit_event(request, action, object),
          respond = responder(api, request, exchange)](Result<Value> change) mutable {
    if (change && (*change)["status"] == Value("running")) event.outcome = "started";  // var.end has the rest
    api.node.audit().record_outcome(event, std::move(change), respond);
  };
}

void list_vars(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto query = parse_query(api, request, exchange))
    vars.list(std::string(query->get("node")), std::string(query->get("service")),
              responder(api, request, exchange));
}

void change_vars(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<VarRequest> read = body ? VarRequest::read(*body) : fail(body.error());
  if (!read) return respond_error(api, request, exchange, read.error());
  if (read->is_dry_run) return vars.change(*read, request.caller, responder(api, request, exchange));
  const char* const action = read->entries.front().is_removed ? "var.remove" : "var.set";
  const std::string object = var_names_text(read->entries);
  if (is_start_recorded(api, request, exchange, action, object))
    vars.change(*read, request.caller, recorded_var_response(api, request, exchange, action, object));
}

void show_var_change(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  vars.show(std::string(request.path_params[0].substr(0, 32)), responder(api, request, exchange));
}

void cancel_var_change(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string id(request.path_params[0].substr(0, 32));
  if (is_start_recorded(api, request, exchange, "var.cancel", "version " + id))
    vars.cancel(id, request.caller->subject,
                recorded_var_response(api, request, exchange, "var.cancel", "version " + id));
}

}  // namespace

std::vector<Route> var_routes(ClusterVars& vars) {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/vars", .handler = bound(&list_vars, vars), .policy = manage_vars, .query = {"node", "service"},
       .doc = {.id = "listVariables", .tag = "Administration", .summary = "List variables and the versions that services use",
               .parameters = {{"node", "var_node"}, {"service", "var_service"}},
               .response = "Variables", .errors = {Errc::node_not_found}}},
      {.verb = "POST", .pattern = "/vars", .handler = bound(&change_vars, vars), .policy = manage_vars, .needs_writer = true,
       .doc = {.id = "changeVariables", .tag = "Administration", .summary = "Set or remove variables",
               .description = "Services receive them in batches. Read the change until its status is no longer `running`.",
               .body = "VariableRequest",
               .example = R"({"set": [{"name": "DB_HOST", "value": "db-1", "secret": false}], "labels": ["env=prod"], "for": ["shop"]})",
               .response = "VariableChange",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/vars/changes/{change_id}", .handler = bound(&show_var_change, vars), .policy = manage_vars,
       .doc = {.id = "getVariableChange", .tag = "Administration", .summary = "Get the progress of a change of variables",
               .response = "VariableChange", .errors = {Errc::not_found}}},
      {.verb = "DELETE", .pattern = "/vars/changes/{change_id}", .handler = bound(&cancel_var_change, vars),
       .policy = manage_vars, .needs_writer = true,
       .doc = {.id = "cancelVariableChange", .tag = "Administration", .summary = "Undo a change that is still being tried",
               .response = "VariableChange", .errors = {Errc::conflict, Errc::audit_unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
