// The commands on a node of the cluster: drain it, resume it, forget it; and /peer/drain, by which another
// node forwards them. The response is sent when the audit record is on disk.
#include "control/control.hpp"
#include "feature/service_impact.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_wait{30};

constexpr const char* node_action(NodeCommand act) {
  return act == NodeCommand::drain ? "node.drain" : "node.resume";
}

/// `row` is the node as it is now.
Result<Value> with_drain_preview(NodeCommand command, Result<Value> row) {
  if (!row) return row;
  Differences differences;
  const bool is_off = (*row)["status"] == Value("dead") || (*row)["status"] == Value("left");
  if (!is_off)
    differences.add("machine " + (*row)["node_id"].get<std::string>(), "drained",
                    (*row)["state"] == Value("draining"), command == NodeCommand::drain);
  differences.report_in(*row);
  return row;
}

void run_for_user(NodeCommands& commands, ApiContext& api, const Request& request, HttpExchange& exchange,
                  NodeCommandRequest command_request) {
  if (auto empty = check_no_body(request, api.settings.json); !empty)
    return respond_error(api, request, exchange, empty.error());
  const bool is_forwarded = request.path_params[0] != api.settings.self.node_id;
  if (auto allowed = is_forwarded ? api.node.leadership().check_may_order() : Result<void>(); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  command_request.by = request.caller;
  const std::string node(request.path_params[0]);
  if (command_request.is_dry_run)
    return commands.run(node, command_request,
                        [command = command_request.command, respond = responder(api, request, exchange)](
                            Result<Value> row) { respond(with_drain_preview(command, std::move(row))); });
  AuditEvent event = make_audit_event(request, node_action(command_request.command), node.substr(0, 128));
  record_acceptance(command_request.accept, event);
  api.node.audit().run_recorded(
      event, [&](NodeDone done) { commands.run(node, command_request, std::move(done)); },
      responder(api, request, exchange));
}

void drain(NodeCommands& commands, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  NodeCommandRequest command_request{
      .command = NodeCommand::drain, .accept = options->accept, .is_dry_run = options->is_dry_run};
  if (query->has("wait")) {
    const auto wait = read_duration(query->get("wait"));
    if (!wait || std::chrono::nanoseconds(*wait) > longest_wait)
      return respond_error(api, request, exchange,
                           Error(Errc::invalid_request, "wait: expected a duration up to 30s"));
    command_request.wait =
        std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::nanoseconds(*wait));
  }
  run_for_user(commands, api, request, exchange, command_request);
}
void resume(NodeCommands& commands, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto options = ImpactOptions::read(api, request, exchange))
    run_for_user(commands, api, request, exchange,
                 {.command = NodeCommand::resume, .is_dry_run = options->is_dry_run});
}

Result<void> prepare_forgetting(NoBody&, ChangeCall& call) {
  return check_no_body(call.request, call.api.settings.json);
}
void forget(NodeCommands& commands, const RouteChange<NoBody, NodeDetail>& change) {
  const Preview preview = preview_of(change.call());
  commands.forget(change.name(), finishing(change, preview), preview);
}

void drain_for_peer(const NodeContext& node, NodeCommands& commands, const PeerCall& call, NodeDone reply) {
  const Value &draining = call.body["draining"], &wait = call.body["wait_ms"];
  const bool is_valid = draining.kind() == Value::Kind::boolean && wait.kind() == Value::Kind::integer &&
                        wait.as_int() >= 0 &&
                        wait.as_int() <= std::chrono::milliseconds(longest_wait).count();
  if (!is_valid)
    return reply(fail(Errc::invalid_request,
                      "refused a malformed drain or resume request from another node: expected the fields "
                      "draining, wait_ms and actor; check that both nodes run the same release"));
  const NodeCommand command = draining.as_bool() ? NodeCommand::drain : NodeCommand::resume;
  Result<AuditEvent> event = forwarded_event(call, node_action(command), node.facts.node_id);
  if (!event) return reply(fail(event.error()));
  const NodeCommandRequest request{command, std::chrono::milliseconds(wait.as_int()), event->caller,
                                   acceptance_in_order(call.body)};
  if (call.body.find("accept") != nullptr) record_acceptance(request.accept, *event);
  node.audit.run_recorded(
      *event, [&](NodeDone done) { commands.run(node.facts.node_id, request, std::move(done)); },
      [reply = std::move(reply)](Result<Value> row) mutable {
        // An error between nodes would lose its reason.
        if (!row && row.error().detail()["reason"] == Value("risk"))
          return reply(Value{{"refusal", row.error().message()}, {"detail", row.error().detail()}});
        reply(std::move(row));
      });
}

}  // namespace

void add_node_command_routes(NodeContext& node, NodeCommands& commands) {
  node.peers.handle(drain_route, std::bind_front(&drain_for_peer, std::cref(node), std::ref(commands)));
  // clang-format off
  node.add_routes({
      {.verb = "POST", .pattern = "/admin/nodes/{id}/drain", .handler = bound(&drain, commands),
       .policy = {.min_role = Role::operator_, .scope = "admin:nodes"}, .query = {"wait", "accept", "keep_available", "dry_run"},
       .accepts_idempotency_key = true,
       .doc = {.id = "drainNode", .tag = "Administration",
               .summary = "Drain a node, so that it accepts no new calls",
               .description = "Calls that are already running continue; `running_calls` in the response counts them. "
                              "A node with `copies` accepts calls until their replacements are ready. "
                              "It stays drained until it is resumed, also across restarts.",
               .response = "Node",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::node_unreachable,
                          Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/nodes/{id}/resume", .handler = bound(&resume, commands),
       .policy = {.min_role = Role::operator_, .scope = "admin:nodes"}, .query = {"dry_run"}, .accepts_idempotency_key = true,
       .doc = {.id = "resumeNode", .tag = "Administration", .summary = "Resume a drained node",
               .response = "Node",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::node_unreachable,
                          Errc::audit_unavailable}}},
      change_route<NoBody, NodeDetail>(
          {.verb = "DELETE", .pattern = "/admin/nodes/{id}", .policy = policies::manage_nodes,
           .query = {"dry_run"}, .needs_writer = true,
           .doc = {.id = "forgetNode", .tag = "Administration", .summary = "Remove a node that is dead or has left from the inventory",
                   .errors = {Errc::node_not_found, Errc::conflict}}},
          "node.forget", std::bind_front(&forget, std::ref(commands)), &prepare_forgetting),
  });
  // clang-format on
}

}  // namespace p2p
