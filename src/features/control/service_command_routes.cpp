// The commands on services: reload, restart, enable, disable. They run on this node or, with filters, on all
// nodes that match. Other nodes get them through /peer/service, signed by this node, and record them as well.
// The response is sent when the audit record is on disk.
#include <algorithm>
#include <array>

#include "control/control.hpp"
#include "feature/service_impact.hpp"
#include "hosting/service_actions.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds reload_margin{60};  // added to the compile timeout
constexpr PeerRoute command_route{.verb = "POST",
                                  .pattern = "/peer/service",
                                  .scope = "admin:services",
                                  .timeout = std::chrono::minutes(4)};  // the service may be compiled there
constexpr std::array<std::string_view, 2> impact_parameters{"dry_run", "keep_available"};

std::string audit_action_of(ServiceAction action) { return "service." + std::string(action_name(action)); }

/// Runs the command on this node and records it. `event.object` is the service; `done` gets its document.
void run_here(ControlContext& node, ServiceAction action, const AuditEvent& event, NodeDone done) {
  const auto run = [&](NodeDone ran) {
    auto describe = [&node, service = event.object, ran = std::move(ran)](Result<Value> result) mutable {
      node.loop.post([&node, service, ran = std::move(ran), result = std::move(result)]() mutable {
        if (Value row = result ? node.view.local_service(service) : Value(); !row.is_null())
          result = std::move(row);
        ran(std::move(result));
      });
    };
    node.actions.run_as(event.caller->role, action, event.object, node.config.compile_timeout + reload_margin,
                        std::move(describe));
  };
  node.audit.run_recorded(event, run, std::move(done));
}

Result<void> check_may_command(const ControlContext& node, const std::vector<std::string>& ids) {
  const auto is_other = [&](const std::string& id) { return id != node.facts.node_id; };
  return std::ranges::any_of(ids, is_other) ? node.leadership.check_may_order() : Result<void>();
}

/// Responds with a row for each node, like a broadcast.
void run_on_nodes(ControlContext& node, ServiceAction action, const AuditEvent& event,
                  std::vector<std::string> nodes, NodeDone respond) {
  if (auto allowed = check_may_command(node, nodes); !allowed) return respond(fail(allowed.error()));
  const Value order{
      {"service", event.object}, {"act", action_name(action)}, {"actor", forwarded_actor(*event.caller)}};
  const auto run = [&node, action, event, order](std::size_t, const std::string& id, NodeDone done) {
    if (node.peers.revocations().is_revoked(*event.caller))
      return done(fail(Errc::unauthenticated, "revoked"));
    if (id == node.facts.node_id) return run_here(node, action, event, std::move(done));
    node.peers.request(command_route, {.node = id, .body = order, .purpose = "service " + event.object},
                       std::move(done));
  };
  fan_out(node.loop, std::move(nodes), Peers::request_rules, run,
          [respond = std::move(respond)](std::vector<FanOutRow> rows) mutable {
            Value results = Value::array();
            for (FanOutRow& row : rows) results.push_back(row.take_value());
            respond(Value{{"results", std::move(results)},
                          {"success_count", std::ranges::count_if(rows, &FanOutRow::ok)},
                          {"total_count", rows.size()}});
          });
}

using RunCommand = std::function<void(NodeDone)>;

void disable_service(ControlContext& node, const AuditEvent& event, const std::vector<std::string>& ids,
                     const ImpactOptions& options, const RunCommand& run, const Responder& respond) {
  if (auto allowed = check_may_command(node, ids); !allowed && !options.is_dry_run)
    return respond(fail(allowed.error()));
  ImpactQuestion question{
      .change = {.stopped = {ids.begin(), ids.end()}, .service = event.object},
      .options = options,
      .remark = "a disabled copy is not replaced; start it again with `p2p_admin service enable`"};
  const auto record_refusal = [&node, event, options, respond](Result<Value> result) {
    if (result || options.is_dry_run || result.error().detail()["reason"] != Value("keep_available"))
      return respond(result);
    node.audit.record_outcome(event, std::move(result), respond);
  };
  assess_impact(node, *node.placements, std::move(question), record_refusal,
                [options, run](const ServiceImpact&, NodeDone done) {
                  if (options.is_dry_run) return done(Value::object());
                  run(std::move(done));
                });
}

std::vector<std::string> filtered_node_ids(const ControlContext& node, NodeFilter& filter) {
  filter.resolve(node.view);
  std::vector<std::string> ids;
  for (const NodeRow& row : node.view.known_nodes())
    if (filter.matches(row)) ids.push_back(row.id);
  return ids;
}

template <ServiceAction Action>
void run_command(ControlContext& node, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (auto empty = check_no_body(request, api.settings.json); !empty)
    return respond_error(api, request, exchange, empty.error());
  Result<NodeFilter> filter = NodeFilter::read(*query, query->all("status"));
  if (!filter) return respond_error(api, request, exchange, filter.error());
  const AuditEvent event =
      make_audit_event(request, audit_action_of(Action), std::string(request.path_params[0].substr(0, 128)));
  const bool is_here = query->canonical_text(impact_parameters).empty();
  const std::vector<std::string> ids =
      is_here ? std::vector{node.facts.node_id} : filtered_node_ids(node, *filter);
  const RunCommand run = [&node, event, is_here, ids](NodeDone done) {
    if (is_here) return run_here(node, Action, event, std::move(done));
    run_on_nodes(node, Action, event, ids, std::move(done));
  };
  if (Action != ServiceAction::disable) return run(responder(api, request, exchange));
  if (const auto options = ImpactOptions::read(api, request, exchange))
    disable_service(node, event, ids, *options, run, responder(api, request, exchange));
}

void run_for_peer(ControlContext& node, const PeerCall& call, NodeDone reply) {
  const Value& service = call.body["service"];
  const std::optional<ServiceAction> action = action_of(call.body["act"].get<std::string>());
  if (!action || !service.is_string())
    return reply(fail(Errc::invalid_request,
                      "refused a malformed service command from another node: expected the fields service, "
                      "act and actor; check that both nodes run the same release"));
  const Result<AuditEvent> event =
      forwarded_event(call, audit_action_of(*action), service.as_string().substr(0, 128));
  if (!event) return reply(fail(event.error()));
  run_here(node, *action, *event, std::move(reply));
}

}  // namespace

void add_service_command_routes(ControlContext& node) {
  node.peers.handle(command_route, std::bind_front(&run_for_peer, std::ref(node)));
  const std::vector<std::string_view> command_query{"node", "role", "tag", "service", "status"};
  std::vector<std::string_view> disable_query = command_query;
  disable_query.insert(disable_query.end(), impact_parameters.begin(), impact_parameters.end());
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/admin/services/{name}/reload",
       .handler = bound(&run_command<ServiceAction::reload>, node), .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "reloadService", .tag = "Administration", .summary = "Reload a service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/restart",
       .handler = bound(&run_command<ServiceAction::restart>, node), .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "restartService", .tag = "Administration", .summary = "Restart a service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/enable",
       .handler = bound(&run_command<ServiceAction::enable>, node), .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "enableService", .tag = "Administration", .summary = "Start a disabled service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/disable",
       .handler = bound(&run_command<ServiceAction::disable>, node), .policy = policies::control_services,
       .query = disable_query, .accepts_idempotency_key = true,
       .doc = {.id = "disableService", .tag = "Administration",
               .summary = "Stop a service until it is enabled", .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
