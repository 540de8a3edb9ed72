// What can be called: /debug/registry, /services, /methods and one method with its schema. This node's
// methods come from the registry's snapshot, those of other nodes from their catalogues.
#include "base/json/json.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/catalogue/catalogue_query.hpp"
#include "service_layer/catalogue/local_rows.hpp"
#include "service_layer/catalogue/offered_rows.hpp"

namespace p2p {
namespace {

constexpr std::string_view service_columns[] = {
    "name",       "status",   "version", "methods",  "calls",  "nodes", "reason",  "update",  "step",
    "waits_long", "versions", "ui",      "failures", "events", "kind",  "package", "packages"};
constexpr std::string_view service_fleeting[] = {"calls"};
constexpr std::string_view service_texts[] = {"name"};
constexpr ListShape services_shape{"services", "name", service_columns, service_texts, 100, service_fleeting};

constexpr std::string_view method_columns[] = {
    "method",          "service",      "name",       "description", "role",          "parameters",
    "timeout_ms",      "cache_ttl_ms", "idempotent", "stream",      "broadcastable", "nodes",
    "max_concurrency", "overridden",   "variants",   "cache_scope", "cache_tags",    "failed_if"};
constexpr std::string_view method_texts[] = {"method", "description"};
constexpr ListShape methods_shape{"methods", "method", method_columns, method_texts};

constexpr std::size_t max_catalogue_response = 1024 * 1024;  // other nodes read no more

double average_ms(const CallStats::Method& figures) {
  return static_cast<double>(figures.sum_ns) / 1e6 / static_cast<double>(figures.timed);
}

Value statistics(ApiContext& api, const MethodEntry& method) {
  const CallStats::Method figures = api.runner.stats().table().sum(method.stats);
  Value shown{{"calls", figures.ended.get()},
              {"failed", figures.ended - figures.by_outcome[0]},
              {"running", figures.running()},
              {"average_ms", figures.timed == 0 ? 0.0 : average_ms(figures)}};
  if (figures.timed > 0) shown.set("p95_ms", figures.quantile_ns(0.95) / 1e6);
  return shown;
}

void registry(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Value paths = Value::array();
  for (const ServiceEntry* service : sorted_services(api.runner.snapshot()))
    for (const MethodEntry* method : public_methods(*service)) paths.push_back(method->path);
  const std::size_t total = paths.size();
  respond_json(api, request, exchange,
               Value{{"registered_methods", std::move(paths)}, {"total_methods", total}});
}

/// Calls of all public methods that have ended since the node started.
std::uint64_t calls_of(ApiContext& api, const ServiceEntry& service) {
  std::uint64_t calls = 0;
  for (const MethodEntry* method : public_methods(service))
    calls += api.runner.stats().table().sum(method->stats).ended;
  return calls;
}

Value service_row(ApiContext& api, const ServiceEntry& service) {
  const Value described = api.node.local_service(service.name);
  Value row{{"name", service.name},
            {"status", status_name(service.status)},
            {"version", described["info"]["version"]},
            {"methods", public_methods(service).size()},
            {"calls", calls_of(api, service)},
            {"nodes", Value::array({api.settings.self.node_id})}};
  if (!service.reason.empty()) row.set("reason", service.reason);
  if (service.status == ServiceStatus::failed || service.status == ServiceStatus::error)
    row.set("failures", Value{{api.settings.self.node_id, service.reason}});
  for (const char* key : {"update", "problem", "step", "waits_long", "ui", "events", "kind", "package"})
    if (const Value& value = described[key]; !value.is_null()) row.set(key, value);
  return row;
}

void services(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  auto catalogue_query = read_catalogue_query(api, *query, services_shape);
  if (!catalogue_query) return respond_error(api, request, exchange, catalogue_query.error());
  const CatalogueViewPtr view = api.node.catalogue();
  const auto services = sorted_services(api.runner.snapshot());
  const auto runs_elsewhere = [&](const ServiceEntry& service) {
    return service.status == ServiceStatus::stopped && view->services().contains(service.name) &&
           api.node.local_service(service.name)["standby"] == Value(true);
  };
  ListQuery::Keys names;
  for (const ServiceEntry* service : services)
    if (catalogue_query->matches(*service) && !runs_elsewhere(*service)) names.insert(service->name);
  add_remote_names(names, *view, *catalogue_query);
  Result<Value> page = catalogue_query->list.page(names, [&](const ListQuery::Keys* chosen) {
    catalogue_query->chosen = chosen;
    Rows rows;
    for (const ServiceEntry* service : services)
      if (catalogue_query->is_chosen(service->name) && catalogue_query->matches(*service) &&
          !runs_elsewhere(*service))
        rows[service->name] = service_row(api, *service);
    add_remote_services(rows, *view, *catalogue_query);
    return as_array(std::move(rows));
  });
  if (Value compiling = api.node.compiling(); page && !compiling.is_null())
    page->set("compiling", std::move(compiling));
  if (Value problems = api.node.folder_problems(); page && problems.size() > 0)
    page->set("problems", std::move(problems));
  respond_list(api, request, exchange, page, services_shape);
}

void methods(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  auto catalogue_query = read_catalogue_query(api, *query, methods_shape);
  if (!catalogue_query) return respond_error(api, request, exchange, catalogue_query.error());
  const CatalogueViewPtr view = api.node.catalogue();
  std::vector<std::pair<const ServiceEntry*, const MethodEntry*>> here;
  ListQuery::Keys paths;
  for (const ServiceEntry* service : sorted_services(api.runner.snapshot())) {
    if (!catalogue_query->matches(*service)) continue;
    for (const MethodEntry* method : public_methods(*service)) {
      here.emplace_back(service, method);
      paths.insert(method->path);
    }
  }
  add_remote_paths(paths, *view, *catalogue_query);
  const auto page = catalogue_query->list.page(paths, [&](const ListQuery::Keys* chosen) {
    catalogue_query->chosen = chosen;
    Rows rows;
    for (const auto& [service, method] : here)
      if (catalogue_query->is_chosen(method->path)) rows[method->path] = method_row(api, *service, *method);
    add_remote_methods(rows, *view, *catalogue_query);
    return as_array(std::move(rows));
  });
  respond_list(api, request, exchange, page, methods_shape);
}

/// The method that the path names, if this node runs it.
Result<const MethodEntry*> find_here(ApiContext& api, const Request& request) {
  const RegistrySnapshot& snapshot = api.runner.snapshot();
  const ServiceEntry* service = snapshot.find(request.path_params[0]);
  if (service == nullptr) return fail(no_such_service(snapshot, request.path_params[0]));
  const GenerationPtr& offered = service->offered_generation();
  if (offered == nullptr) return fail(not_running(*service));
  const MethodEntry* found = offered->find(request.path_params[1]);
  if (found != nullptr && found->is_public) return found;
  return fail(no_such_method(*offered, request.path_params[1], true));
}

MethodPath path_of(const Request& request) { return {request.path_params[0], request.path_params[1]}; }

Error missing_method(const ApiContext& api, const Request& request, Error error, const CatalogueView& view) {
  const MethodPath path = path_of(request);
  if (const RemoteRouter* router = api.runner.remote_router())
    error = router->correct_missing_name(std::move(error), path);
  return or_awaited(add_offering_nodes(std::move(error), view, path), view.awaited, path.text(),
                    api.clock.now());
}

/// Fills in this node's own load, which only its registry knows.
void add_local_stats(ApiContext& api, Explanation& explanation, const MethodEntry& entry) {
  const CallStats::Method figures = api.runner.stats().table().sum(entry.stats);
  for (Explanation::Candidate& candidate : explanation.candidates) {
    if (candidate.node != api.settings.self.node_id) continue;
    candidate.in_flight = static_cast<std::uint32_t>(api.runner.stats().table().running());
    if (figures.timed > 0) candidate.latency_ms = average_ms(figures);
  }
}

/// Which node would get a call, and why not the others. Calls nothing.
void explain(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string_view target_text = query->get("target");
  const Result<Target> target = Target::parse(target_text);
  if (!target)
    return respond_error(api, request, exchange, Error(Errc::invalid_request, target.error().message()));
  Result<const MethodEntry*> local_method = find_here(api, request);
  const CatalogueViewPtr view = api.node.catalogue();
  if (!local_method && view->nodes_offering(path_of(request).text()).empty())
    return respond_error(api, request, exchange,
                         missing_method(api, request, std::move(local_method.error()), *view));
  Explanation explanation = api.node.explain(*target, path_of(request), local_method.has_value());
  if (local_method) add_local_stats(api, explanation, **local_method);
  respond_json(api, request, exchange, as_value(explanation, path_of(request), target_text));
}

/// A method that only other nodes run. This node has no statistics of it.
void respond_remote_method(ApiContext& api, const Request& request, HttpExchange& exchange,
                           const CatalogueView& view, const OfferedMethod& method) {
  Value row = offered_document(view, method);
  row.set("statistics", Value{{"calls", 0}, {"failed", 0}, {"running", 0}, {"average_ms", 0.0}});
  respond_json(api, request, exchange, row);
}

void respond_method(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const CatalogueViewPtr view = api.node.catalogue_for(request.path_params[0]);
  const std::string path = path_of(request).text();
  Result<const MethodEntry*> local_method = find_here(api, request);
  if (!local_method) {
    const CatalogueView::Nodes nodes = view->nodes_offering(path);
    const RemoteRouter* const router = api.runner.remote_router();
    const bool is_moving = router != nullptr && router->is_moving({}, request.path_params[0]);
    if (has_remote_node(nodes) || (is_moving && !nodes.empty()))
      return respond_remote_method(api, request, exchange, *view, *view->describe(path));
    return respond_error(api, request, exchange,
                         missing_method(api, request, std::move(local_method.error()), *view));
  }
  const MethodEntry* found = *local_method;
  const ServiceEntry* service = api.runner.snapshot().find(request.path_params[0]);
  Value row = method_document(api, *service, *found, *view);
  row.set("statistics", statistics(api, *found));
  respond_json(api, request, exchange, row);
}

/// A request for a method whose service is still starting.
struct PendingLookup {
  std::shared_ptr<RequestCopy> request;
  std::string service, method;
  Instant until;
};

void retry_lookup(ApiContext& api, HttpExchange& exchange, const std::shared_ptr<PendingLookup>& lookup) {
  const ServiceEntry* service = api.runner.snapshot().find(lookup->service);
  const bool starts = service != nullptr && service->status == ServiceStatus::starting;
  if (starts && api.clock.now() < lookup->until &&
      api.runner.waiters().wait(lookup->service, lookup->until, [&api, &exchange, lookup](bool) {
        retry_lookup(api, exchange, lookup);
      }) != 0)
    return;
  Request request = **lookup->request;
  request.path_params = {lookup->service, lookup->method};
  respond_method(api, request, exchange);
}

/// Waits while the service is starting, as a call does: clients fetch the schema just before they call.
void method(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const ServiceEntry* service = api.runner.snapshot().find(request.path_params[0]);
  if (service == nullptr || service->status != ServiceStatus::starting)
    return respond_method(api, request, exchange);
  retry_lookup(api, exchange,
               std::make_shared<PendingLookup>(copy_request(request), std::string(request.path_params[0]),
                                               std::string(request.path_params[1]),
                                               api.clock.now() + service->startup_wait));
}

/// Of the documents that the request names, those that this node has, one a line and as many as fit into the response:
/// the other node requests the rest again.
void peer_catalogues(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return respond_error(api, request, exchange, body.error());
  const Value& hashes = (*body)["hashes"];
  if (!hashes.is_array())
    return respond_error(api, request, exchange, Error(Errc::invalid_request, "hashes: expected an array"));
  std::string lines;
  for (const Value& hash : hashes.as_array()) {
    const auto text = hash.is_string() ? api.node.catalogue_text(hash.as_string()) : nullptr;
    if (text == nullptr) continue;
    if (!lines.empty() && lines.size() + 1 + text->size() > max_catalogue_response) break;
    lines.append(lines.empty() ? "" : "\n").append(*text);
  }
  respond_text(api, request, exchange, lines, "application/x-ndjson");
}

/// This node's catalogue for nodes of earlier versions, with the given hash. Its content never changes.
void peer_catalogue(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto text = api.node.own_catalogue(request.path_params[0]);
  if (text == nullptr)
    return respond_error(
        api, request, exchange,
        Error(Errc::not_found,
              "the requested version of this node's list of services no longer exists, probably because its "
              "services have changed; request the list by the hash that this node now announces in gossip"));
  respond_with_etag(api, request, exchange, *text, '"' + std::string(request.path_params[0]) + '"');
}

}  // namespace

std::vector<Route> catalogue_routes() {
  const std::vector<std::string_view> list_query{"limit", "cursor", "sort", "fields",  "q",
                                                 "node",  "role",   "tag",  "service", "status"};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/debug/registry", .handler = &registry,
       .policy = {.min_role = Role::operator_, .scope = "read:cluster"},
       .doc = {.id = "getRegistry", .tag = "Services",
               .summary = "List the paths of the methods that this node can run",
               .response = R"({"type": "object", "required": ["registered_methods", "total_methods"],
                 "properties": {"registered_methods": {"type": "array", "items": {"type": "string"}},
                 "total_methods": {"type": "integer"}}})"}},
      {.verb = "POST", .pattern = "/peer/catalog", .handler = &peer_catalogues, .policy = policies::peer},
      {.verb = "GET", .pattern = "/peer/catalog/{hash}", .handler = &peer_catalogue,
       .policy = policies::peer},
      {.verb = "GET", .pattern = "/services", .handler = &services, .policy = policies::read_cluster,
       .query = list_query,
       .doc = {.id = "listServices", .tag = "Services",
               .summary = "List the cluster's services and the nodes that run them",
               .parameters = {{"service", "listed_service"}, {"status", "listed_status"}},
               .response = "ServiceList"}},
      {.verb = "GET", .pattern = "/methods", .handler = &methods, .policy = policies::read_cluster,
       .query = list_query,
       .doc = {.id = "listMethods", .tag = "Services", .summary = "List the cluster's methods",
               .parameters = {{"service", "listed_service"}, {"status", "listed_status"}},
               .response = "MethodList"}},
      {.verb = "GET", .pattern = "/methods/{service}/{method}", .handler = &method,
       .policy = policies::read_cluster,
       .doc = {.id = "getMethod", .tag = "Services", .summary = "Get a method with its schema",
               .response = "MethodDetail", .errors = {Errc::method_not_found, Errc::service_not_found}}},
      {.verb = "GET", .pattern = "/methods/{service}/{method}/explain", .handler = &explain,
       .policy = policies::read_cluster, .query = {"target"},
       .doc = {.id = "explainCall", .tag = "Services",
               .summary = "Explain which node would run a call, and why the others would not",
               .description = "The method is not called.", .response = "Explanation",
               .errors = {Errc::method_not_found, Errc::service_not_found}}},
  };
  // clang-format on
}

}  // namespace p2p
