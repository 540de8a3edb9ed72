// The commands on a node of the cluster: drain it, resume it, forget it; and /peer/drain, by which another
// node forwards them. The response is sent when the audit record is on disk.
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "service_layer/commands/forwarded_command.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds longest_wait{30};

void respond_node_command(ApiContext& api, const Request& request, HttpExchange& exchange,
                          const Result<Value>& done) {
  if (done) return respond_json(api, request, exchange, *done);
  respond_error(api, request, exchange, done.error());
}

void run_and_record_node_command(ApiContext& api, const Request& request, HttpExchange& exchange,
                                 std::string_view node, const NodeCommandRequest& command_request,
                                 AuditEvent event) {
  if (!api.node.can_record())
    return respond_error(api, request, exchange, cannot_record(api, "the command was not run"));
  if (event.call == 0) event.call = api.node.record_start(event, nullptr);
  api.node.run_node_command(
      node, command_request,
      [&api, &exchange, request_copy = copy_request(request),
       event = std::move(event)](Result<Value> done) mutable {
        event.outcome = done ? "ok" : std::string(errc_name(done.error().code()));
        api.node.record(event, [&api, &exchange, request_copy, done = std::move(done)](bool written) {
          if (written) return respond_node_command(api, **request_copy, exchange, done);
          respond_error(api, **request_copy, exchange, not_recorded(api, "the command was run"));
        });
      });
}

constexpr const char* node_action(NodeCommand act) {
  switch (act) {
    case NodeCommand::drain: return "node.drain";
    case NodeCommand::resume: return "node.resume";
    case NodeCommand::forget: return "node.forget";
  }
  return "";
}

void run_for_user(ApiContext& api, const Request& request, HttpExchange& exchange,
                  NodeCommandRequest command_request) {
  if (auto empty = check_no_body(request, api.settings.json); !empty)
    return respond_error(api, request, exchange, empty.error());
  const bool is_forwarded =
      command_request.command != NodeCommand::forget && request.path_params[0] != api.settings.self.node_id;
  if (auto allowed = is_forwarded ? check_may_forward(api) : Result<void>(); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  if (command_request.command == NodeCommand::forget &&
      !is_start_recorded(api, request, exchange, node_action(command_request.command),
                         std::string(request.path_params[0].substr(0, 128))))
    return;
  command_request.by = request.caller;
  run_and_record_node_command(api, request, exchange, request.path_params[0], command_request,
                              make_audit_event(request, node_action(command_request.command),
                                               std::string(request.path_params[0].substr(0, 128))));
}

void drain(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  NodeCommandRequest command_request{.command = NodeCommand::drain};
  if (query->has("wait")) {
    const auto wait = read_duration(query->get("wait"));
    if (!wait || std::chrono::nanoseconds(*wait) > longest_wait)
      return respond_error(api, request, exchange,
                           Error(Errc::invalid_request, "wait: expected a duration up to 30s"));
    command_request.wait =
        std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::nanoseconds(*wait));
  }
  run_for_user(api, request, exchange, command_request);
}
void resume(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_for_user(api, request, exchange, {.command = NodeCommand::resume});
}
void forget(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_for_user(api, request, exchange, {.command = NodeCommand::forget});
}

/// Parses a command that another node forwards.
Result<NodeCommandRequest> parse_forwarded_command(const Request& request, const json::Limits& limits) {
  const Result<Value> body = json::parse(request.http.body, limits);
  if (!body) return fail(body.error());
  const Value &draining = (*body)["draining"], &wait = (*body)["wait_ms"];
  const bool is_valid =
      body->is_object() && draining.kind() == Value::Kind::boolean && wait.kind() == Value::Kind::integer &&
      wait.as_int() >= 0 &&
      std::chrono::milliseconds(std::min<std::int64_t>(wait.as_int(), 1 << 20)) <= longest_wait;
  if (!is_valid) return fail(Errc::invalid_request, "body: expected the members draining, wait_ms and actor");
  Result<CallerPtr> by = read_actor((*body)["actor"]);
  if (!by) return fail(std::move(by.error()));
  return NodeCommandRequest{draining.as_bool() ? NodeCommand::drain : NodeCommand::resume,
                            std::chrono::milliseconds(wait.as_int()), *std::move(by)};
}

void drain_by_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<NodeCommandRequest> command_request = parse_forwarded_command(request, api.settings.json);
  if (!command_request) return respond_error(api, request, exchange, command_request.error());
  run_and_record_node_command(api, request, exchange, api.settings.self.node_id, *command_request,
                              forwarded_audit_event(request, node_action(command_request->command),
                                                    api.settings.self.node_id, command_request->by));
}

}  // namespace

std::vector<Route> node_command_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/nodes/{id}/drain", .handler = &drain,
       .policy = {.min_role = Role::operator_, .scope = "admin:nodes"}, .query = {"wait"},
       .accepts_idempotency_key = true,
       .doc = {.id = "drainNode", .tag = "Administration", .summary = "No new calls for a node",
               .description = "Calls that run there go on; `running_calls` has their number.",
               .response = "Node",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::node_unreachable,
                          Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/nodes/{id}/resume", .handler = &resume,
       .policy = {.min_role = Role::operator_, .scope = "admin:nodes"}, .accepts_idempotency_key = true,
       .doc = {.id = "resumeNode", .tag = "Administration", .summary = "End the drain of a node",
               .response = "Node",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::node_unreachable,
                          Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/nodes/{id}", .handler = &forget,
       .policy = policies::manage_nodes,
       .doc = {.id = "forgetNode", .tag = "Administration", .summary = "Remove a dead node from the lists",
               .response = R"({"type": "object"})",
               .errors = {Errc::node_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/peer/drain", .handler = &drain_by_peer,
       .policy = policies::peer_with_scope("admin:nodes")},
  };
  // clang-format on
}

}  // namespace p2p
