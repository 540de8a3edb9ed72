// The routes of /vars. Neither their responses nor the audit log get the value of a secret.
#include "service_layer/batch_route.hpp"
#include "service_layer/dry_run.hpp"
#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_vars{.min_role = Role::admin, .scope = "admin:services"};
constexpr RoutePolicy own_vars = policies::for_owners(manage_vars);

constexpr std::size_t max_change_id = 32;  // bytes

template <class In>
ClusterVars::Shown var_change_responder(const RouteChange<In, VarChangePage>& change,
                                        const Preview& preview) {
  return [change, preview](const Result<VarChangePage>& page) {
    if (page && page->change.status() == "running")
      change.call().event.outcome = "started";  // var.end has the rest
    finishing(change, preview)(page);
  };
}

void list_vars(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto query = parse_query(api, request, exchange))
    vars.list(request.caller, std::string(query->get("node")), std::string(query->get("service")),
              document_responder<VarListing>(api, request, exchange));
}

void note_accepted_var_risks(const VarRequest& request, AuditEvent& event) {
  if (!request.accept.empty()) event.params.set("accept", request.accept.to_value());
}

Result<void> name_var_action(const VarRequest& request, ChangeCall& call) {
  note_accepted_var_risks(request, call.event);
  if (!request.remove.empty()) call.event.action = "var.remove";
  if (!request.move.empty() && request.set.empty()) call.event.action = "var.move";
  return {};
}

void change_vars(ClusterVars* vars, const RouteChange<VarRequest, VarChangePage>& change) {
  const auto differences = std::make_shared<Differences>();
  VarRequest request = change.body();
  request.if_match = change.call().query.get("if_match");
  request.if_version = change.call().query.get("if_version");
  const Result<CallerPtr> by = vars->admit(request, change.call().request.caller);
  if (!by) return change.done(fail(by.error()));
  change.call().event.caller = *by;
  vars->change(request, *by, differences, [change, differences](const Result<VarChangePage>& page) {
    if (page) differences->record_in(change.call().event.params);
    var_change_responder(change, change.call().is_dry_run ? differences : nullptr)(page);
  });
}

Result<BatchStart> read_var_batch(ClusterVars* vars, BatchParts parts, ChangeCall& call) {
  std::vector<VarRequest> requests;
  for (BatchPart& part : parts) {
    Result<VarRequest> request = part.read<VarRequest>("/vars");
    if (!request) return fail(request.error());
    request->if_match = part.if_match;
    part.event.action = "var.set";
    part.event.object = request->audit_object();
    note_accepted_var_risks(*request, part.event);
    for (const VarEntry& entry : request->entries) part.objects.push_back("variable " + entry.key());
    requests.push_back(*std::move(request));
  }
  Result<VarRequest> joined = VarRequest::joined(requests);
  if (!joined) return fail(joined.error());
  return BatchStart(
      [vars, whole = *std::move(joined), parts, by = call.request.caller](const BatchDone& done) {
        const auto differences = std::make_shared<Differences>();
        vars->change(whole, by, differences, [parts, differences, done](const Result<VarChangePage>& page) {
          if (!page) return done(fail(page.error()));
          record_batch_differences(parts, *differences);
          if (page->change.status() == "running")
            for (BatchPart& part : parts) part.event.outcome = "started";
          VarChangePage shown = *page;
          shown.digest.clear();  // they are not in the order of the parts
          done(to_response(shown));
        });
      });
}

void show_var_change(ClusterVars& vars, ApiContext& api, const Request& request, HttpExchange& exchange) {
  vars.show(std::string(request.path_params[0].substr(0, max_change_id)), request.caller,
            document_responder<VarChangePage>(api, request, exchange));
}

Result<void> audit_var_version(const NoBody& /*body*/, ChangeCall& call) {
  call.event.object = "version " + call.path_param().substr(0, max_change_id);
  return {};
}

void cancel_var_change(ClusterVars* vars, const RouteChange<NoBody, VarChangePage>& change) {
  const Preview preview = preview_of(change.call());
  vars->cancel(change.name().substr(0, max_change_id), change.call().request.caller, preview,
               var_change_responder(change, preview));
}

}  // namespace

std::vector<Route> var_routes(ClusterVars& vars) {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/vars", .handler = bound(&list_vars, vars), .policy = policies::reviewable(own_vars), .query = {"node", "service"},
       .doc = {.id = "listVariables", .tag = "Administration", .summary = "List variables and the versions that services use",
               .parameters = {{"node", "var_node"}, {"service", "var_service"}},
               .response_type = &VarListing::document, .errors = {Errc::node_not_found}}},
      change_route<VarRequest, VarChangePage>(
        {.verb = "POST", .pattern = "/vars", .policy = own_vars, .query = {"if_match", "if_version"}, .needs_writer = true,
         .doc = {.id = "changeVariables", .tag = "Administration", .summary = "Set, move or remove variables",
                 .description = "Services receive them in batches. Read the change until its status is no longer `running`.",
                 .example = R"({"set": [{"name": "DB_HOST", "value": "db-1", "secret": false}], "labels": ["env=prod"], "for": ["shop"]})",
                 .errors = {Errc::not_found, Errc::conflict}}},
        "var.set", std::bind_front(&change_vars, &vars), &name_var_action),
      batch_route(
        {.verb = "POST", .pattern = "/batch/vars", .policy = manage_vars, .needs_writer = true,
         .doc = {.id = "changeManyVariables", .tag = "Administration", .summary = "Set variables of different services in one change",
                 .description = "The parts are requests to `/vars` that differ only in `set`, `keep`, `for` and `accept`.",
                 .example = R"({"parts": [{"path": "/vars", "if_match": "absent", "body": {"set": [{"name": "DB_PORT", "value": "5432", "secret": false}], "labels": ["env=prod"], "for": ["shop"]}}]})",
                 .response_type = &VarChangePage::document, .errors = {Errc::not_found, Errc::conflict, Errc::too_large}}},
        std::bind_front(&read_var_batch, &vars)),
      {.verb = "GET", .pattern = "/vars/changes/{change_id}", .handler = bound(&show_var_change, vars), .policy = own_vars,
       .doc = {.id = "getVariableChange", .tag = "Administration", .summary = "Get the progress of a change of variables",
               .response_type = &VarChangePage::document, .errors = {Errc::not_found}}},
      change_route<NoBody, VarChangePage>(
        {.verb = "DELETE", .pattern = "/vars/changes/{change_id}", .policy = own_vars, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "cancelVariableChange", .tag = "Administration", .summary = "Undo a change that is still being tried",
                 .errors = {Errc::conflict}}},
        "var.cancel", std::bind_front(&cancel_var_change, &vars), &audit_var_version),
  };
  // clang-format on
}

}  // namespace p2p
