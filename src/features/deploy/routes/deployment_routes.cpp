// The routes /deployments, which respond to a change when its audit record is on disk.
#include "bridge/selector_checks.hpp"
#include "deploy/changes/deployment_changes.hpp"
#include "deploy/deploy.hpp"
#include "deploy/routes/deployment_follow.hpp"
#include "fleet/broadcast_options.hpp"
#include "model/rights.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/dry_run.hpp"
#include "service_layer/lists/where.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy read_deployments{.min_role = Role::operator_,
                                       .scope = "read:cluster",
                                       .rules = actions_of(Action::deploy, Action::review)};

/// Whether the caller has the role, or a rule for the service on some machine. A change checks its machines itself.
Result<void> check_deploys(const ApiContext& api, const CallerPtr& caller, Role role,
                           const std::string& service) {
  if (covers(caller->role, role)) return {};
  if (role == read_deployments.min_role && api.runner.rights().may_review(*caller)) return {};
  const auto admitted = api.runner.rights().admit(caller, {.action = Action::deploy, .object = service}, {});
  return admitted ? Result<void>() : fail(admitted.error());
}

std::string service_in_path(const Request& request) {
  return std::string(request.path_params[0].substr(0, 64));
}

Result<void> admit_deployment(const DeploymentRequest& body, ChangeCall& call) {
  return check_deploys(call.api, call.request.caller, policies::deploy.min_role, body.service);
}

template <class Body>
Result<void> admit_service_in_path(const Body&, ChangeCall& call) {
  call.event.object = service_in_path(call.request);
  return check_deploys(call.api, call.request.caller, policies::deploy.min_role, call.event.object);
}

/// The audit record names the rules that have allowed the change.
template <class Body>
DeploymentChanges::Done record_as_started(const RouteChange<Body, DeploymentPage>& change) {
  return [change](const Result<DeploymentPage>& page) {
    AuditEvent& event = change.call().event;
    event.outcome = "started";  // the record deploy.end says how it ended
    if (page) page->differences.record_in(event.params);
    if (page && !page->rules.empty()) {
      auto admitted = std::make_shared<Caller>(*event.caller);
      admitted->rules = page->rules;
      event.caller = std::move(admitted);
    }
    finishing(change, page ? page->preview : nullptr)(page);
  };
}

void list_deployments(DeploymentReader& reader, ApiContext& api, const Request& request,
                      HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const bool is_brief = query->has("brief") && query->get("brief") != "0";
  reader.list(is_brief, [&api, caller = request.caller,
                         respond = responder(api, request, exchange)](DeploymentList all) {
    const auto is_hidden = [&](const std::string& service) {
      return !check_deploys(api, caller, Role::operator_, service);
    };
    std::erase_if(all.deployments, [&](const DeploymentPage& page) { return is_hidden(page.service); });
    std::erase_if(all.skipped, [&](const auto& row) { return is_hidden(row.first); });
    respond(to_response(all));
  });
}

void show_deployment(DeploymentReader& reader, ApiContext& api, const Request& request,
                     HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string service = service_in_path(request);
  if (auto allowed = check_deploys(api, request.caller, Role::operator_, service); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  if (!query->has("follow") || query->get("follow") == "0")
    return reader.read(service, document_responder<DeploymentPage>(api, request, exchange));
  if (const auto admitted = api.streams.admit(deployment_streams); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  reader.read(service, [&reader, &api, &exchange, service,
                        request_copy = copy_request(request)](const Result<DeploymentPage>& known) {
    if (!known) return respond_error(api, **request_copy, exchange, known.error());
    const bool events = (**request_copy).headers.accept.find("text/event-stream") != std::string_view::npos;
    begin_stream(api, **request_copy, exchange, events ? "text/event-stream" : "application/x-ndjson");
    if ((**request_copy).http.method == "HEAD") return exchange.end();
    const auto format = events ? FollowedStream::Format::event_stream : FollowedStream::Format::ndjson;
    follow_deployment(reader, api, exchange, service, format, *(**request_copy).caller);
  });
}

/// The dry run of a reviewer who may also deploy this service must show what would happen to that user. Only `apply` sends whole
/// definitions, and an administrator applies those.
const Caller& deploying_user(const RouteChange<DeploymentRequest, DeploymentPage>& change) {
  const ChangeCall& call = change.call();
  const bool is_own_attempt = call.reviewer != nullptr && !change.body().is_whole &&
                              check_deploys(call.api, call.reviewer, Role::admin, change.body().service);
  return is_own_attempt ? *call.reviewer : *call.request.caller;
}

void deploy(DeploymentChanges& changes, const RouteChange<DeploymentRequest, DeploymentPage>& change) {
  changes.deploy(change.body(), std::string(change.call().query.get("if_match")), deploying_user(change),
                 record_as_started(change));
}

void roll_back_deployment(DeploymentChanges& changes,
                          const RouteChange<DeploymentRollback, DeploymentPage>& change) {
  const Request& request = change.call().request;
  changes.roll_back(service_in_path(request), change.body(), *request.caller, record_as_started(change));
}

void remove_deployment(DeploymentChanges& changes, const RouteChange<NoBody, DeploymentPage>& change) {
  const Request& request = change.call().request;
  changes.remove(service_in_path(request), change.call().is_dry_run,
                 std::string(change.call().query.get("if_match")), *request.caller,
                 record_as_started(change));
}

/// The `apply` of release 1.5.0 sends an empty `select` for an entry without one.
Result<void> check_deployment_selectors(const Value& body) {
  if (body["whole"] == Value(true) && body["select"] == Value::object()) return {};
  return check_select_member(body);
}

/// Resolves `select.where`, and passes its conditions on as `select_where`. Unlike in other routes, an empty body is invalid JSON.
Route selecting_by_facts(Route route) {
  route.handler = [handler = with_where(std::move(route.handler))](ApiContext& api, const Request& request,
                                                                   HttpExchange& exchange) {
    if (request.http.body.empty()) return respond_error(api, request, exchange, json::parse("").error());
    Result<Value> body = json::parse(request.http.body, api.settings.json, 1);
    if (!body || !body->is_object()) return handler(api, request, exchange);
    if (auto checked = check_deployment_selectors(*body); !checked)
      return respond_error(api, request, exchange, checked.error());
    if (std::as_const(*body)["select"]["where"].is_null()) return handler(api, request, exchange);
    const auto where = read_selector_values("where", std::as_const(*body)["select"]["where"]);
    if (!where) return handler(api, request, exchange);
    const std::string text = json::dump(body->set("select_where", Array(where->begin(), where->end())));
    HttpRequest http = request.http;
    http.body = text;
    handler(api, request.with_http(http), exchange);
  };
  return route;
}

}  // namespace

void add_deployment_routes(ClusterContext& node, DeploymentReader& reader, DeploymentChanges& changes) {
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/deployments", .handler = bound(&list_deployments, reader),
       .policy = read_deployments, .query = {"brief"},
       .doc = {.id = "listDeployments", .tag = "Administration",
               .summary = "List deployments with their desired and running versions",
               .response_type = &DeploymentList::document}},
      selecting_by_facts(change_route<DeploymentRequest, DeploymentPage>(
          {.verb = "POST", .pattern = "/deployments", .policy = policies::reviewable(policies::deploy), .query = {"if_match"}, .needs_writer = true,
           .doc = {.id = "deployService", .tag = "Administration",
                   .summary = "Deploy a service to many nodes in batches",
                   .description = "First upload the service's package (a tar archive of its folder) "
                                  "with `PUT /packages/{hash}`. "
                                  "Without `select`, a deployed service keeps its nodes. "
                                  "Nodes that are off or join later also receive the service.",
                   .example = R"({"service": "web_check",
                     "package": "7f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c07f3a91c0",
                     "select": {"role": "worker"}, "batch": "25%"})",
                   .errors = {Errc::invalid_params, Errc::not_found, Errc::node_not_found, Errc::conflict}}},
          "deploy", std::bind_front(&deploy, std::ref(changes)), &admit_deployment)),
      {.verb = "GET", .pattern = "/deployments/{service}", .handler = bound(&show_deployment, reader),
       .policy = read_deployments, .query = {"follow"},
       .doc = {.id = "getDeployment", .tag = "Administration", .summary = "Get a deployment with its nodes",
               .parameters = {{"service", "deployed_service"}, {"follow", "followed_rollout"}},
               .response_type = &DeploymentPage::document, .streams = true, .errors = {Errc::not_found}}},
      change_route<DeploymentRollback, DeploymentPage>(
          {.verb = "POST", .pattern = "/deployments/{service}/rollback", .policy = policies::deploy, .needs_writer = true,
           .doc = {.id = "rollBackDeployment", .tag = "Administration",
                   .summary = "Roll back a service's last deployment",
                   .description = "If a rollout is unfinished, it is undone. Otherwise, if there are canary "
                                  "deployments, they are undone. Otherwise, the previous version and node "
                                  "selection are restored, or those of the version `to`. "
                                  "After a rollback, another one requires `to`. The nodes return in batches. "
                                  "With the body `{\"dry_run\": true}` the response shows what would be "
                                  "rolled back, and nothing is changed.",
                   .parameters = {{"service", "deployed_service"}},
                   .errors = {Errc::not_found, Errc::conflict}}},
          "deploy.rollback", std::bind_front(&roll_back_deployment, std::ref(changes)), &admit_service_in_path<DeploymentRollback>),
      change_route<NoBody, DeploymentPage>(
          {.verb = "DELETE", .pattern = "/deployments/{service}", .policy = policies::reviewable(policies::deploy), .query = {"dry_run", "if_match"}, .needs_writer = true,
           .doc = {.id = "removeDeployment", .tag = "Administration",
                   .summary = "Remove a service from all nodes", .parameters = {{"service", "deployed_service"}}, .errors = {Errc::not_found}}},
          "deploy.remove", std::bind_front(&remove_deployment, std::ref(changes)), &admit_service_in_path<NoBody>),
  });
  // clang-format on
}

}  // namespace p2p
