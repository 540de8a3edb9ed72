// POST /admin/broadcast, and GET and DELETE of a broadcast by its id.
#include <p2p/convert.hpp>

#include "audit/reserve_use.hpp"
#include "fleet/completion.hpp"
#include "model/rights.hpp"
#include "service_layer/lists/where.hpp"
#include "service_layer/rpc/broadcasts.hpp"

namespace p2p {
namespace {

Value plan(ApiContext& api, const NodeRows& rows, const ChosenNodes& nodes, const MethodPath& path) {
  Value results = Value::array();
  for (FanOutRow& row : plan_broadcast(nodes.ids, rows, *api.node.catalogue(), path))
    results.push_back(row.take_value().set("success", nullptr));
  const std::size_t total = results.size();
  Value document{{"broadcast_id", nullptr}, {"dry_run", true},      {"results", std::move(results)},
                 {"success_count", 0},      {"total_count", total}, {"self_excluded", nodes.self_excluded}};
  if (!nodes.left.empty()) document.set("left", to_value(nodes.left));
  Completion completion(rows);
  for (const std::string& id : nodes.left) completion.add(id, "dead");
  for (const FanOutRow& row : nodes.off) completion.add(row.node, row.outcome);
  completion.report_away_in(document);
  return document;
}

}  // namespace

/// A user who is not an operator needs a rule even for methods that she may call on one node.
Result<CallerPtr> admit_broadcast(const ApiContext& api, const CallerPtr& caller, const MethodPath& path,
                                  const Value& params, const Rights::Nodes& nodes) {
  const CatalogueViewPtr offers = api.node.catalogue();
  const OfferedMethod* const method = offers->describe(path.text());
  const Role needed = std::max(Role::operator_, method == nullptr ? Role::operator_ : method->policy.role);
  Result<CallerPtr> admitted = covers(caller->role, needed)
                                   ? caller
                                   : api.runner.rights().admit_call(caller, path, params, needed, nodes);
  if (!admitted) return admitted;
  if (auto allowed = check_broadcastable(method); !allowed) return fail(std::move(allowed.error()));
  return admitted;
}

Result<Value> preview_broadcast(ApiContext& api, const Request& request, Value body) {
  const NodeRows nodes = api.node.cluster_nodes().nodes;
  const Result<BroadcastOptions> options = read_broadcast_request(std::move(body), nodes);
  const Result<MethodPath> path = options ? MethodPath::parse(options->method) : fail(options.error());
  if (!path) return fail(path.error());
  const ChosenNodes chosen = choose_nodes(*options, nodes, request.trace);
  const Result<CallerPtr> by = admit_broadcast(api, request.caller, *path, options->params, chosen.ids);
  if (!by) return fail(by.error());
  return plan(api, nodes, chosen, *path);
}

void start_broadcast(ApiContext& api, const Request& request, HttpExchange& exchange, Value body) {
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  const NodeRows nodes = api.node.cluster_nodes().nodes;
  Result<BroadcastOptions> options = read_broadcast_request(std::move(body), nodes);
  if (!options) return refuse(options.error());
  const std::string method = options->method;
  const Result<MethodPath> path = MethodPath::parse(method);
  if (!path) return refuse(path.error());
  ChosenNodes chosen = choose_nodes(*options, nodes, request.trace);
  const Result<CallerPtr> by = admit_broadcast(api, request.caller, *path, options->params, chosen.ids);
  if (!by) return refuse(by.error());
  Request admitted = request;
  admitted.caller = *by;
  if (options->dry_run) return respond_json(api, request, exchange, plan(api, nodes, chosen, *path));
  if (!can_record(api.node.audit(), admitted.caller))
    return refuse(api.node.audit().cannot_record("the command was not run"));
  if (api.broadcasts->full())
    return refuse(Error(Errc::rate_limited,
                        std::to_string(Broadcasts::max_running) +
                            " broadcasts are already running on this node; try again later",
                        Value{{"retry_after", 1}}));
  AuditEvent event =
      make_audit_event(admitted, "broadcast", path->text() + '@' + std::to_string(chosen.ids.size()));
  event.outcome = "started";
  api.node.audit().record(event);  // not waited for: each node records its call itself
  api.broadcasts->run(admitted, exchange, *std::move(options), std::move(chosen), nodes);
}

namespace {

void broadcast(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Result<Value> body = json::parse(request.http.body, api.settings.json, 2);  // down to each parameter
  if (!body) return respond_error(api, request, exchange, body.error());
  resolve_where_in(api, request, exchange, *std::move(body), &start_broadcast);
}

void state(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = api.broadcasts->check_access(request.path_params[0], *request.caller); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  const auto known = api.broadcasts->find(request.path_params[0]);
  if (known == nullptr)
    return respond_error(api, request, exchange,
                         Error(Errc::not_found,
                               "unknown broadcast id: the node that started a broadcast keeps it for 10 "
                               "minutes; ask that node"));
  respond_text(api, request, exchange, *known, "application/json");
}

void cancel(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = api.broadcasts->check_access(request.path_params[0], *request.caller); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  if (api.broadcasts->cancel(request.path_params[0])) {
    AuditEvent event = make_audit_event(request, "broadcast.cancel", std::string(request.path_params[0]));
    event.outcome = "ok";
    api.node.audit().record(event);
  }
  state(api, request, exchange);
}

}  // namespace

std::vector<Route> broadcast_routes() {
  const RoutePolicy& policy = broadcast_with_rules;
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/broadcast", .handler = &broadcast, .policy = policy,
       .accepts_idempotency_key = true,
       .doc = {.id = "broadcast", .tag = "Administration", .summary = "Call a method on many nodes",
               .description = "The HTTP status is 200 even if calls fail; check the member `complete`.",
               .body = "BroadcastRequest",
               .example = R"({"method": "system/ping", "select": {"nodes": ["*"]}})", .response = "Broadcast",
               .streams = true,
               .errors = {Errc::method_not_found, Errc::node_not_found, Errc::invalid_params,
                          Errc::audit_unavailable}}},
  };
  // clang-format on
}

std::vector<Route> broadcast_id_routes() {
  const RoutePolicy& policy = broadcast_with_rules;
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/admin/broadcast/{id}", .handler = &state, .policy = policy,
       .doc = {.id = "getBroadcast", .tag = "Administration",
               .summary = "Get the results of a broadcast (kept for ten minutes)",
               .parameters = {{"id", "broadcast_id"}},
               .response = "Broadcast", .errors = {Errc::not_found}}},
      {.verb = "DELETE", .pattern = "/admin/broadcast/{id}", .handler = &cancel,
       .policy = policy,
       .doc = {.id = "cancelBroadcast", .tag = "Administration", .summary = "Cancel a broadcast",
               .parameters = {{"id", "broadcast_id"}}, .response = "Broadcast", .errors = {Errc::not_found}}},
  };
  // clang-format on
}

}  // namespace p2p
