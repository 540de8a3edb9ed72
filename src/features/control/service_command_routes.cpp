// The commands on services: reload, restart, enable, disable. They run on this node or, with filters, on all
// nodes that match. Other nodes get them through /peer/service, signed by this node, and record them as well.
// The response is sent when the audit record is on disk.
#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "control/command_verdict.hpp"
#include "control/control.hpp"
#include "feature/maintenance.hpp"
#include "feature/service_impact.hpp"
#include "fleet/completion.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_actions.hpp"
#include "model/rights.hpp"
#include "service_layer/dry_run.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds reload_margin{60};  // added to the compile timeout
constexpr PeerRoute command_route{.verb = "POST",
                                  .pattern = "/peer/service",
                                  .scope = "admin:services",
                                  .timeout = std::chrono::minutes(4)};  // the service may be compiled there
constexpr PeerRoute service_preview_route{
    .verb = "POST", .pattern = "/peer/service/preview", .scope = "admin:services"};
constexpr std::array<std::string_view, 2> impact_parameters{"dry_run", "keep_available"};

std::string audit_action_of(ServiceAction action) { return "service." + std::string(action_name(action)); }

/// Runs the command on this node and records it. `event.object` is the service; `done` gets its document.
void run_here(ControlContext& node, ServiceAction action, const AuditEvent& event, NodeDone done) {
  const auto run = [&](NodeDone ran) {
    const std::chrono::milliseconds limit = node.config.compile_timeout + reload_margin;
    node.actions.run_as(event.caller->role, action, event.object, limit,
                        judged_command(node, action, event.object, limit, std::move(ran)));
  };
  node.audit.run_recorded(event, run, std::move(done));
}

/// Makes `event` name the rules of an owner.
Result<void> admit_command(const ControlContext& node, AuditEvent& event,
                           const std::vector<std::string>& ids) {
  Result<CallerPtr> admitted = node.peers.rights().admit_to_service(
      event.caller, policies::control_services.min_role, event.object, ids);
  if (!admitted) return fail(admitted.error());
  event.caller = *std::move(admitted);
  return {};
}

/// Also if it has failed there. Other nodes do not announce their disabled services.
bool announces_service(const CatalogueView& catalogue, const NodeRow& row, const std::string& service) {
  if (std::ranges::count(row.services, service) > 0) return true;
  const CatalogueView::Node* const known = catalogue.node(row.id);
  return known != nullptr && known->document != nullptr &&
         std::ranges::any_of(known->document->failed_services,
                             [&](const auto& failed) { return failed.first == service; });
}

/// For an owner who gave no selector, and has no rule for this node. Names only machines that their rules cover.
Error with_owned_nodes_hint(const ControlContext& node, const AuditEvent& event, Error refusal) {
  constexpr std::size_t max_named = 10;
  const auto is_owned_on = [&](const std::vector<std::string>& ids) {
    return node.peers.rights()
        .admit_to_service(event.caller, policies::control_services.min_role, event.object, ids)
        .has_value();
  };
  if (!is_owned_on({})) return refusal;
  const CatalogueViewPtr catalogue = node.view.catalogue();
  std::vector<std::string> owned;
  for (const NodeRow& row : node.view.known_nodes())
    if (announces_service(*catalogue, row, event.object) && is_owned_on({row.id})) owned.push_back(row.id);
  std::ranges::sort(owned);
  std::string hint = "without selectors, the command acts only on the connected node; ";
  if (owned.empty() || owned.size() > max_named)
    hint += fmt::format("add --node with machines that `p2p_admin deploy ls {}` lists", event.object);
  else
    hint += fmt::format("{} is on {}, so add --node {}", event.object, fmt::join(owned, ", "),
                        fmt::join(owned, ","));
  if (const Value& of_rules = refusal.detail()["hint"]; of_rules.is_string())
    hint += "; " + of_rules.as_string();
  return std::move(refusal).with("hint", std::move(hint));
}

Result<void> check_may_command(const ControlContext& node, const std::vector<std::string>& ids) {
  const auto is_other = [&](const std::string& id) { return id != node.facts.node_id; };
  return std::ranges::any_of(ids, is_other) ? node.leadership.check_may_order() : Result<void>();
}

/// The service's document as it is, with `disabled`, or why the command would be refused.
Result<Value> check_here(ControlContext& node, ServiceAction action, const AuditEvent& event) {
  const Result<bool> is_disabled = node.actions.check(event.caller->role, action, event.object);
  if (!is_disabled) return fail(is_disabled.error());
  Value service = node.view.local_service(event.object);
  service.set("disabled", *is_disabled);
  return service;
}

/// Takes the result of `check_here`, and returns it without `disabled`.
Result<Value> preview_action(ServiceAction action, const std::string& name, const std::string& id,
                             Result<Value> service, Differences& differences) {
  if (!service) return service;
  const std::string object = "service " + name + " on " + id;
  const bool was_disabled = (*service)["disabled"] == Value(true),
             disables = action == ServiceAction::disable;
  differences.add(object, "disabled", was_disabled, disables);
  if (action != ServiceAction::enable || was_disabled)
    differences.add(object, "status", (*service)["status"], disables ? "stopped" : "running");
  if (action == ServiceAction::reload || action == ServiceAction::restart)
    differences.add(object, "generation", (*service)["generation"], "(new)");
  std::erase_if(service->make_object(), [](const Member& member) { return member.first == "disabled"; });
  return service;
}

/// Responds with a row for each node, like a broadcast.
void run_on_nodes(ControlContext& node, ServiceAction action, const AuditEvent& event,
                  std::vector<std::string> nodes, const Preview& preview, NodeDone respond) {
  if (auto allowed = check_may_command(node, nodes); !allowed) return respond(fail(allowed.error()));
  Value order{
      {"service", event.object}, {"act", action_name(action)}, {"actor", forwarded_actor(*event.caller)}};
  if (!event.caller->rules.empty()) order.set("user_id", event.caller->user_id);
  const auto run = [&node, action, event, order, preview](std::size_t, const std::string& id, NodeDone done) {
    if (node.peers.revocations().is_revoked(*event.caller))
      return done(fail(Errc::unauthenticated, "revoked"));
    if (preview)
      done = [action, name = event.object, id, preview,
              checked = std::move(done)](Result<Value> service) mutable {
        checked(preview_action(action, name, id, std::move(service), *preview));
      };
    if (id == node.facts.node_id && preview) return done(check_here(node, action, event));
    if (id == node.facts.node_id) return run_here(node, action, event, std::move(done));
    node.peers.request(preview ? service_preview_route : command_route,
                       {.node = id, .body = order, .purpose = "service " + event.object}, std::move(done));
  };
  fan_out(node.loop, std::move(nodes), Peers::request_rules, run,
          [completion = Completion(node.view.known_nodes()),
           respond = std::move(respond)](std::vector<FanOutRow> rows) mutable {
            for (const FanOutRow& row : rows) completion.add(row.node, row.outcome);
            Value results = Value::array();
            for (FanOutRow& row : rows) results.push_back(row.take_value());
            Value response{{"results", std::move(results)},
                           {"success_count", std::ranges::count_if(rows, &FanOutRow::ok)},
                           {"total_count", rows.size()}};
            completion.report_in(response);
            respond(std::move(response));
          });
}

using RunCommand = std::function<void(NodeDone)>;

/// Without a selector only this node's copy would stop, and the user would take the service for disabled.
Result<void> check_only_copy(const ControlContext& node, const std::string& service) {
  std::size_t count = 0;
  for (const ServiceCopies& deployed : node.maintenance->availability({}).services)
    if (deployed.service == service || deployed.names.contains(service)) count = deployed.copies.size();
  if (count < 2) return {};
  return fail(
      Errc::invalid_params,
      fmt::format("{} has {} copies; choose those to disable with --node NODE, or all with --node '*'",
                  service, count),
      Value{{"reason", "selector_required"}});
}

/// The user has asked for the outage by name, so it is refused only with `keeps_available`.
void disable_service(ControlContext& node, const AuditEvent& event, const std::vector<std::string>& ids,
                     ImpactOptions options, bool keeps_available, const RunCommand& run,
                     const Responder& respond) {
  if (auto allowed = check_may_command(node, ids); !allowed) return respond(fail(allowed.error()));
  if (!keeps_available) options.accept.add(Risk::Kind::outage);
  ImpactQuestion question{
      .change = {.stopped = {ids.begin(), ids.end()}, .service = event.object},
      .options = options,
      .remark = "a disabled copy is not replaced; start it again with `p2p_admin service enable`"};
  const auto record_refusal = [&node, event, options, respond](const Result<Value>& result) {
    const Risks risks = result ? Risks() : refused_risks(result.error());
    if (risks.empty()) return respond(result);
    const Result<Value> refusal = fail(Errc::conflict, risks.front().text + "; nothing was changed",
                                       Value{{"reason", "keep_available"},
                                             {"service_losses", result.error().detail()["service_losses"]},
                                             {"hint", "first add a copy, or omit --keep-available"}});
    if (options.is_dry_run) return respond(refusal);
    node.audit.record_outcome(event, refusal, respond);
  };
  assess_impact(node, *node.maintenance, std::move(question), record_refusal,
                [run](const ServiceImpact&, NodeDone done) { run(std::move(done)); });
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
  AuditEvent event =
      make_audit_event(request, audit_action_of(Action), std::string(request.path_params[0].substr(0, 128)));
  const bool is_here = query->canonical_text(impact_parameters).empty();
  const std::vector<std::string> ids =
      is_here ? std::vector{node.facts.node_id} : filtered_node_ids(node, *filter);
  if (auto admitted = admit_command(node, event, ids); !admitted)
    return respond_error(api, request, exchange,
                         is_here ? with_owned_nodes_hint(node, event, admitted.error()) : admitted.error());
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  const Preview preview = options->is_dry_run ? std::make_shared<Differences>() : nullptr;
  const RunCommand run = [&node, event, is_here, ids, preview](NodeDone done) {
    if (!is_here) return run_on_nodes(node, Action, event, ids, preview, std::move(done));
    if (!preview) return run_here(node, Action, event, std::move(done));
    done(preview_action(Action, event.object, node.facts.node_id, check_here(node, Action, event), *preview));
  };
  const Responder respond = [preview, send = responder(api, request, exchange)](const Result<Value>& result) {
    send(with_preview(result, preview));
  };
  if (Action != ServiceAction::disable) return run(respond);
  if (auto clear = is_here ? check_only_copy(node, event.object) : Result<void>(); !clear)
    return respond(fail(clear.error()));
  disable_service(node, event, ids, *options, is_impact_flag_set(*query, "keep_available"), run, respond);
}

void run_for_peer(ControlContext& node, bool is_dry_run, const PeerCall& call, NodeDone reply) {
  const Value& service = call.body["service"];
  const std::optional<ServiceAction> action = action_of(call.body["act"].get<std::string>());
  if (!action || !service.is_string())
    return reply(fail(Errc::invalid_request,
                      "refused a malformed service command from another node: expected the fields service, "
                      "act and actor; check that both nodes run the same release"));
  Result<AuditEvent> event =
      forwarded_event(call, audit_action_of(*action), service.as_string().substr(0, 128), Role::viewer);
  if (!event) return reply(fail(event.error()));
  // The scope of the route lets only a coordinator send this.
  auto user = std::make_shared<Caller>(*event->caller);
  if (const Value& id = call.body["user_id"]; id.kind() == Value::Kind::integer) user->user_id = id.as_int();
  event->caller = std::move(user);
  if (auto admitted = admit_command(node, *event, {node.facts.node_id}); !admitted)
    return reply(fail(admitted.error()));
  if (is_dry_run) return reply(check_here(node, *action, *event));
  run_here(node, *action, *event, std::move(reply));
}

}  // namespace

void add_service_command_routes(ControlContext& node) {
  node.peers.handle(command_route, std::bind_front(&run_for_peer, std::ref(node), false));
  node.peers.handle(service_preview_route, std::bind_front(&run_for_peer, std::ref(node), true));
  constexpr RoutePolicy policy = policies::for_owners(policies::control_services);
  const std::vector<std::string_view> command_query{"node", "role", "tag", "service", "status", "dry_run"};
  std::vector<std::string_view> disable_query = command_query;
  disable_query.emplace_back("keep_available");
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/admin/services/{name}/reload",
       .handler = bound(&run_command<ServiceAction::reload>, node), .policy = policy,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "reloadService", .tag = "Administration", .summary = "Reload a service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/restart",
       .handler = bound(&run_command<ServiceAction::restart>, node), .policy = policy,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "restartService", .tag = "Administration", .summary = "Restart a service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/enable",
       .handler = bound(&run_command<ServiceAction::enable>, node), .policy = policy,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "enableService", .tag = "Administration", .summary = "Start a disabled service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/disable",
       .handler = bound(&run_command<ServiceAction::disable>, node), .policy = policy,
       .query = disable_query, .accepts_idempotency_key = true,
       .doc = {.id = "disableService", .tag = "Administration",
               .summary = "Stop a service until it is enabled", .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
