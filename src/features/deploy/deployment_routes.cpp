// The routes /deployments, which respond to a change when its audit record is on disk, and the report for other nodes.
#include "deploy/deploy.hpp"
#include "deploy/deployment_follow.hpp"
#include "model/rights.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "service_layer/lists/where.hpp"

namespace p2p {
namespace {

using StartDeploymentChange = std::function<void(NodeDone)>;

constexpr RoutePolicy read_deployments{
    .min_role = Role::operator_, .scope = "read:cluster", .rules = actions_of(Action::deploy)};

/// Whether the caller has the role, or a rule for the service on some machine. A change checks its machines itself.
Result<void> check_deploys(const ApiContext& api, const CallerPtr& caller, Role role,
                           const std::string& service) {
  if (covers(caller->role, role)) return {};
  const auto admitted = api.runner.rights().admit(caller, {.action = Action::deploy, .object = service}, {});
  return admitted ? Result<void>() : fail(admitted.error());
}

/// Otherwise it responds.
bool may_use_deployment(ApiContext& api, const Request& request, HttpExchange& exchange,
                        const std::string& service) {
  const Result<void> allowed = check_deploys(api, request.caller, request.route->policy.min_role, service);
  if (!allowed) respond_error(api, request, exchange, allowed.error());
  return allowed.has_value();
}

void change_deployment(ApiContext& api, const Request& request, HttpExchange& exchange, const char* action,
                       std::string object, const StartDeploymentChange& start) {
  if (!is_start_recorded(api, request, exchange, action, object)) return;
  AuditEvent event = make_audit_event(request, action, std::move(object));
  event.outcome = "started";  // the record deploy.end says how it ended
  start([&api, event, respond = responder(api, request, exchange)](Result<Value> done) mutable {
    if (done && (*done)["rules"].is_array()) {
      auto admitted = std::make_shared<Caller>(*event.caller);
      admitted->rules = (*done)["rules"].get<std::vector<std::string>>();
      event.caller = std::move(admitted);
    }
    api.node.audit().record_outcome(event, std::move(done), respond);
  });
}

void list_deployments(Deployments& deployments, ApiContext& api, const Request& request,
                      HttpExchange& exchange) {
  deployments.read(
      {}, [&api, caller = request.caller, respond = responder(api, request, exchange)](Result<Value> all) {
        if (!all || covers(caller->role, Role::operator_)) return respond(all);
        Array rows = (*all)["deployments"].as_array();
        std::erase_if(rows, [&](const Value& row) {
          return !check_deploys(api, caller, Role::operator_, row["service"].as_string());
        });
        all->set("total", rows.size());
        respond(all->set("deployments", Value(std::move(rows))));
      });
}

void deploy(Deployments& deployments, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return respond_error(api, request, exchange, body.error());
  const Value &service = (*body)["service"], &package = (*body)["package"];
  std::string object = service.is_string() ? service.as_string().substr(0, 64) : std::string();
  if (!may_use_deployment(api, request, exchange, object)) return;
  if ((*body)["dry_run"] == Value(true))
    return deployments.deploy(*body, *request.caller, responder(api, request, exchange));
  if (package.is_string()) object += '@' + package.as_string().substr(0, 64);
  change_deployment(api, request, exchange, "deploy", std::move(object),
                    [&](NodeDone done) { deployments.deploy(*body, *request.caller, std::move(done)); });
}

void show_deployment(Deployments& deployments, ApiContext& api, const Request& request,
                     HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string service(request.path_params[0].substr(0, 64));
  if (!may_use_deployment(api, request, exchange, service)) return;
  if (!query->has("follow") || query->get("follow") == "0")
    return deployments.read(service, responder(api, request, exchange));
  if (const auto admitted = api.streams.admit(deployment_streams); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  deployments.read(service, [&deployments, &api, &exchange, service,
                             request_copy = copy_request(request)](const Result<Value>& known) {
    if (!known) return respond_error(api, **request_copy, exchange, known.error());
    const bool events = (**request_copy).headers.accept.find("text/event-stream") != std::string_view::npos;
    begin_stream(api, **request_copy, exchange, events ? "text/event-stream" : "application/x-ndjson");
    if ((**request_copy).http.method == "HEAD") return exchange.end();
    const auto format = events ? FollowedStream::Format::event_stream : FollowedStream::Format::ndjson;
    follow_deployment(deployments, api, exchange, service, format, *(**request_copy).caller);
  });
}

/// The body of a rollback is empty, or has only this member.
Result<bool> read_dry_run(const ApiContext& api, const Request& request) {
  if (request.http.body.empty()) return false;
  const Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return fail(body.error());
  if (!body->is_object()) return fail(Errc::invalid_request, "body: expected an object");
  for (const auto& [key, value] : body->as_object())
    if (key != "dry_run" || value.kind() != Value::Kind::boolean)
      return fail(Errc::invalid_request, key.substr(0, 64) + ": expected only dry_run, as true or false");
  return (*body)["dry_run"] == Value(true);
}

void roll_back_deployment(Deployments& deployments, ApiContext& api, const Request& request,
                          HttpExchange& exchange) {
  const Result<bool> is_dry_run = read_dry_run(api, request);
  if (!is_dry_run) return respond_error(api, request, exchange, is_dry_run.error());
  const std::string service(request.path_params[0].substr(0, 64));
  if (!may_use_deployment(api, request, exchange, service)) return;
  if (*is_dry_run)
    return deployments.roll_back(service, true, *request.caller, responder(api, request, exchange));
  change_deployment(api, request, exchange, "deploy.rollback", service, [&](NodeDone done) {
    deployments.roll_back(service, false, *request.caller, std::move(done));
  });
}

void remove_deployment(Deployments& deployments, ApiContext& api, const Request& request,
                       HttpExchange& exchange) {
  const std::string service(request.path_params[0].substr(0, 64));
  if (!may_use_deployment(api, request, exchange, service)) return;
  change_deployment(api, request, exchange, "deploy.remove", service,
                    [&](NodeDone done) { deployments.remove(service, *request.caller, std::move(done)); });
}

void report_services(Deployments& deployments, const PeerCall& call, NodeDone reply) {
  if (call.body["hash"].is_string()) return deployments.compare_table(call, std::move(reply));
  const Value &version = call.body["version"], &service = call.body["service"];
  if (version.kind() != Value::Kind::integer || version.as_int() < 0 || !service.is_string())
    return reply(
        fail(Errc::invalid_request,
             "refused a malformed request for deployment status from another node: expected the fields "
             "version (a whole number) and service (a string); check that both nodes run the same release"));
  deployments.report(call.from.subject, static_cast<std::uint64_t>(version.as_int()),
                     service.as_string().substr(0, 64), std::move(reply));
}

}  // namespace

void add_deployment_routes(NodeContext& node, Deployments& deployments) {
  node.peers.handle(report_route, std::bind_front(&report_services, std::ref(deployments)));
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/deployments", .handler = bound(&list_deployments, deployments),
       .policy = read_deployments,
       .doc = {.id = "listDeployments", .tag = "Administration",
               .summary = "List deployments with their desired and running versions",
               .response = R"({"type": "object", "required": ["deployments", "total"], "properties": {
                 "deployments": {"type": "array", "items": {"$ref": "#/components/schemas/Deployment"}},
                 "total": {"type": "integer"}}})"}},
      {.verb = "POST", .pattern = "/deployments", .handler = with_where(bound(&deploy, deployments)),
       .policy = policies::deploy, .needs_writer = true,
       .doc = {.id = "deployService", .tag = "Administration",
               .summary = "Deploy a service to many nodes in batches",
               .description = "First upload the service's package (a tar archive of its folder) "
                              "with `PUT /packages/{hash}`. "
                              "Nodes that are off or join later also receive the service.",
               .body = "DeploymentRequest",
               .example = R"({"service": "web_check",
                 "package": "7f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c0",
                 "select": {"role": "worker"}, "batch": "25%"})",
               .response = "Deployment",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::node_not_found, Errc::conflict,
                          Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/deployments/{service}", .handler = bound(&show_deployment, deployments),
       .policy = read_deployments, .query = {"follow"},
       .doc = {.id = "getDeployment", .tag = "Administration", .summary = "Get a deployment with its nodes",
               .parameters = {{"service", "deployed_service"}, {"follow", "followed_rollout"}},
               .response = "Deployment", .streams = true, .errors = {Errc::not_found}}},
      {.verb = "POST", .pattern = "/deployments/{service}/rollback", .handler = bound(&roll_back_deployment, deployments),
       .policy = policies::deploy, .needs_writer = true,
       .doc = {.id = "rollBackDeployment", .tag = "Administration",
               .summary = "Roll back a service's last deployment",
               .description = "If a rollout is unfinished, it is undone. Otherwise, if there are canary "
                              "deployments, they are undone. Otherwise, the previous version and node "
                              "selection are restored. "
                              "With the body `{\"dry_run\": true}` the response shows what would be "
                              "rolled back, and nothing is changed.",
               .parameters = {{"service", "deployed_service"}}, .response = "Deployment",
               .errors = {Errc::not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/deployments/{service}", .handler = bound(&remove_deployment, deployments),
       .policy = policies::deploy, .needs_writer = true,
       .doc = {.id = "removeDeployment", .tag = "Administration",
               .summary = "Remove a service from all nodes", .parameters = {{"service", "deployed_service"}},
               .response = "Deployment", .errors = {Errc::not_found, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p
