// The commands on services: reload, restart, enable, disable. They run on this node or, with filters, on all
// nodes that match. Other nodes get them through /peer/service, signed by this node, and record them as well.
// The response is sent when the audit record is on disk.
#include <array>

#include "bridge/broadcast.hpp"
#include "service_layer/commands/forwarded_command.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

using Done = std::move_only_function<void(Result<Value>)>;

constexpr const char* audit_action_of(ServiceCommand command) {
  switch (command) {
    case ServiceCommand::reload: return "service.reload";
    case ServiceCommand::restart: return "service.restart";
    case ServiceCommand::enable: return "service.enable";
    case ServiceCommand::disable: return "service.disable";
  }
  return "";
}

/// Runs the command on this node and records it.
void run_and_record(ApiContext& api, std::string_view service, ServiceCommand command, AuditEvent event,
                    Done done) {
  if (!api.node.can_record()) return done(fail(cannot_record(api, "the command was not run")));
  const Role by = event.caller->role;
  event.call = api.node.record_start(event, nullptr);
  api.node.run_service_command(
      service, command, by,
      [&api, event = std::move(event), done = std::move(done)](Result<Value> result) mutable {
        event.outcome = result ? "ok" : std::string(errc_name(result.error().code()));
        auto completion =
            std::make_shared<std::pair<Done, Result<Value>>>(std::move(done), std::move(result));
        api.node.record(event, [&api, completion](bool written) {
          if (written) return completion->first(std::move(completion->second));
          completion->first(fail(not_recorded(api, "the command was run")));
        });
      });
}

/// Collects the results of all chosen nodes and responds with a row for each, like a broadcast.
struct CommandOnNodes {
  std::vector<Value> rows;
  std::size_t left = 0, succeeded = 0;
  std::function<void(Value)> respond;

  void ended(std::size_t at, const std::string& node, Result<Value> result) {
    BroadcastRow row{.node = node, .outcome = "ok", .result = {}, .error = {}};
    if (result) {
      row.result = *std::move(result);
      ++succeeded;
    } else {
      row.outcome = outcome_of(result.error());
      row.error = std::move(result.error());
    }
    rows[at] = row.take_value();
    if (--left == 0) respond(summary());
  }
  [[nodiscard]] Value summary() {
    const std::size_t total = rows.size();
    return Value{{"results", Value(std::move(rows))}, {"success_count", succeeded}, {"total_count", total}};
  }
};

std::vector<std::string> chosen_nodes(const ApiContext& api, const NodeFilter& filter) {
  std::vector<std::string> ids;
  const Value all = api.node.cluster_nodes();
  for (const Value& row : all["nodes"].as_array())
    if (filter.matches(row)) ids.push_back(row["node_id"].as_string());
  return ids;
}

void run_on_nodes(ApiContext& api, const Request& request, HttpExchange& exchange, ServiceCommand command,
                  const std::vector<std::string>& nodes) {
  const bool is_forwarded =
      std::ranges::any_of(nodes, [&](const std::string& node) { return node != api.settings.self.node_id; });
  if (auto allowed = is_forwarded ? check_may_forward(api) : Result<void>(); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  const std::string service(request.path_params[0].substr(0, 128));
  auto all = std::make_shared<CommandOnNodes>();
  all->rows.resize(nodes.size());
  all->left = nodes.size();
  all->respond = [&api, &exchange, request_copy = copy_request(request)](const Value& summary) {
    respond_json(api, **request_copy, exchange, summary);
  };
  if (nodes.empty()) return all->respond(all->summary());
  const AuditEvent event = make_audit_event(request, audit_action_of(command), service);
  const CallerPtr by = request.caller;
  for (std::size_t at = 0; at < nodes.size(); ++at) {
    auto done = [all, at, node = nodes[at]](Result<Value> result) {
      all->ended(at, node, std::move(result));
    };
    if (nodes[at] == api.settings.self.node_id)
      run_and_record(api, service, command, event, std::move(done));
    else
      api.node.forward_service_command(nodes[at], service, command, *by, std::move(done));
  }
}

void run_command(ApiContext& api, const Request& request, HttpExchange& exchange, ServiceCommand command) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (auto empty = check_no_body(request, api.settings.json); !empty)
    return respond_error(api, request, exchange, empty.error());
  Result<NodeFilter> filter = NodeFilter::read(*query, query->all("status"));
  if (!filter) return respond_error(api, request, exchange, filter.error());
  if (!request.http.query.empty())
    return run_on_nodes(api, request, exchange, command, chosen_nodes(api, filter->resolve(api.node)));
  run_and_record(
      api, request.path_params[0], command,
      make_audit_event(request, audit_action_of(command), std::string(request.path_params[0].substr(0, 128))),
      [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& done) {
        done ? respond_json(api, **request_copy, exchange, *done)
             : respond_error(api, **request_copy, exchange, done.error());
      });
}

template <ServiceCommand What>
void run_command(ApiContext& api, const Request& request, HttpExchange& exchange) {
  run_command(api, request, exchange, What);
}

void run_for_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = json::parse(request.http.body, api.settings.json);
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  if (!body) return refuse(body.error());
  const Value &service = (*body)["service"], &command_name = (*body)["act"];
  const auto command =
      command_name.is_string() ? parse_service_command(command_name.as_string()) : std::nullopt;
  if (!command || !service.is_string())
    return refuse({Errc::invalid_request, "body: expected the members service, act and actor"});
  Result<CallerPtr> by = read_actor((*body)["actor"]);
  if (!by) return refuse(by.error());
  const std::string name = service.as_string().substr(0, 128);
  run_and_record(api, name, *command,
                 forwarded_audit_event(request, audit_action_of(*command), name, *std::move(by)),
                 [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& done) {
                   done ? respond_json(api, **request_copy, exchange, *done)
                        : respond_error(api, **request_copy, exchange, done.error());
                 });
}

}  // namespace

std::vector<Route> service_command_routes() {
  const std::vector<std::string_view> command_query{"node", "role", "tag", "service", "status"};
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/services/{name}/reload",
       .handler = &run_command<ServiceCommand::reload>, .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "reloadService", .tag = "Administration", .summary = "Load a service again",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/restart",
       .handler = &run_command<ServiceCommand::restart>, .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "restartService", .tag = "Administration", .summary = "Stop and start a service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/enable",
       .handler = &run_command<ServiceCommand::enable>, .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "enableService", .tag = "Administration", .summary = "Start a disabled service",
               .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/admin/services/{name}/disable",
       .handler = &run_command<ServiceCommand::disable>, .policy = policies::control_services,
       .query = command_query, .accepts_idempotency_key = true,
       .doc = {.id = "disableService", .tag = "Administration",
               .summary = "Stop a service until it is enabled", .response = "ServiceCommandResult",
               .errors = {Errc::service_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/peer/service", .handler = &run_for_peer,
       .policy = policies::peer_with_scope("admin:services")},
  };
  // clang-format on
}

}  // namespace p2p
