// The read-only routes about this node and the cluster: health, readiness, nodes, services, settings,
// metrics, errors.
#include <functional>
#include <memory>

#include "model/error_table.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/list_query.hpp"
#include "service_layer/lists/node_pages.hpp"

namespace p2p {
namespace {

constexpr std::string_view node_columns[] = {
    "node_id",     "address",        "port",         "role",    "capabilities",  "last_seen", "metadata",
    "status",      "state",          "self",         "tags",    "services",      "rtt_ms",    "incarnation",
    "cpu_percent", "memory_percent", "facts_age_ms", "catalog", "catalog_known", "hostname",  "in_inventory",
    "ephemeral",   "labels",         "dial_out",     "via",     "roaming",       "site"};
constexpr std::string_view node_texts[] = {"node_id", "address", "services"};
constexpr std::string_view node_fleeting[] = {"last_seen", "rtt_ms", "facts_age_ms", "cpu_percent",
                                              "memory_percent"};
constexpr ListShape nodes_shape{"nodes",      "node_id", node_columns, node_texts, ListQuery::max_limit,
                                node_fleeting};

void health(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Value health = api.node.health();
  respond_json(api, request, exchange,
               is_known_client(api, request) ? health : Value{{"status", health["status"]}});
}

/// One line per check. Without `verbose` only when one fails.
void probe(ApiContext& api, const Request& request, HttpExchange& exchange, std::vector<ReadyCheck> checks,
           const std::string& name) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (const auto word = query->get("verbose"); !word.empty() && word != "1" && word != "true")
    return respond_error(api, request, exchange, Error(Errc::invalid_request, "verbose: expected 1 or true"));
  bool ready = true;
  std::string lines;
  for (const ReadyCheck& check : checks) {
    if (check.name == query->get("exclude")) continue;
    ready = ready && check.ok;
    lines += (check.ok ? "[+]" : "[-]") + check.name + (check.ok ? " ok" : " failed") +
             (check.text.empty() || !is_known_client(api, request) ? "" : ": " + check.text) + '\n';
  }
  if (ready && !query->has("verbose"))
    return respond_text(api, request, exchange, "ok\n", "text/plain; charset=utf-8");
  lines += name + (ready ? " check passed\n" : " check failed\n");
  respond_text(api, request, exchange, lines, "text/plain; charset=utf-8", ready ? 200 : 503);
}

void livez(ApiContext& api, const Request& request, HttpExchange& exchange) {
  probe(api, request, exchange, api.node.live_checks(), "livez");
}
void readyz(ApiContext& api, const Request& request, HttpExchange& exchange) {
  probe(api, request, exchange, api.node.ready_checks(), "readyz");
}

void cluster_status(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_json(api, request, exchange, api.node.cluster_status());
}

void cluster_nodes(const std::shared_ptr<NodePages>& pages, ApiContext& api, const Request& request,
                   HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<ListQuery> list = ListQuery::read(*query, nodes_shape);
  if (!list) return respond_error(api, request, exchange, list.error());
  const Result<NodeFilter> filter = NodeFilter::read(*query, query->all("status"));
  if (!filter) return respond_error(api, request, exchange, filter.error());
  respond_list(api, request, exchange, pages->page(api.node, *list, *filter, api.clock.now()), nodes_shape);
}

void cluster_node(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto node = api.node.node_detail(request.path_params[0]))
    return respond_json(api, request, exchange, to_response(*node));
  respond_error(api, request, exchange,
                Error(Errc::node_not_found, "no node " + std::string(request.path_params[0].substr(0, 64))));
}

void local_services(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_json(api, request, exchange, api.node.local_services());
}

void local_service(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Value service = api.node.local_service(request.path_params[0]);
  if (!service.is_null()) return respond_json(api, request, exchange, service);
  respond_error(api, request, exchange, no_such_service(api.runner.snapshot(), request.path_params[0]));
}

void config(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_json(api, request, exchange, api.node.config());
}

void metrics(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (!api.settings.metrics)
    return respond_error(api, request, exchange,
                         Error(Errc::not_found, "metrics are turned off on this node",
                               Value{{"hint", "set metrics.enabled = true"}}));
  const bool open = request.headers.accept.find("application/openmetrics-text") != std::string_view::npos;
  respond_text(api, request, exchange,
               api.node.metrics(open ? MetricsFormat::open_metrics : MetricsFormat::prometheus),
               open ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                    : "text/plain; version=0.0.4; charset=utf-8");
}

void error_page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto code = errc_of_name(request.path_params[0]);
  if (!code)
    return respond_error(
        api, request, exchange,
        Error(Errc::not_found, "unknown error " + std::string(request.path_params[0].substr(0, 64))));
  const ErrorEntry& entry = error_entry(*code);
  Value page{{"code", entry.name},          {"title", entry.title},         {"status", entry.http_status},
             {"retry", entry.is_retryable}, {"exit_code", entry.exit_code}, {"meaning", entry.meaning},
             {"repair", entry.repair}};
  if (entry.rpc_code != 0) page.set("rpc_code", entry.rpc_code);
  respond_json(api, request, exchange, page);
}

}  // namespace

std::vector<Route> status_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/health", .handler = &health, .policy = policies::everyone,
       .runs_on_side_loops = true,
       .doc = {.id = "getHealth", .tag = "Health", .summary = "Get the health of this node",
               .response = "Health"}},
      {.verb = "GET", .pattern = "/livez", .handler = &livez, .policy = policies::with_guests(policies::everyone),
       .query = {"verbose", "exclude"}, .runs_on_side_loops = true,
       .doc = {.id = "getLivez", .tag = "Health", .summary = "Liveness check: 200 while the process responds",
               .response = R"({"type": "string"})", .media = "text/plain",
               .other_statuses = {{503, "An event loop does not respond"}}}},
      {.verb = "GET", .pattern = "/readyz", .handler = &readyz, .policy = policies::everyone,
       .query = {"verbose", "exclude"},
       .doc = {.id = "getReadyz", .tag = "Health",
               .summary = "Readiness check: 200 if the node can accept work, otherwise 503",
               .response = R"({"type": "string"})", .media = "text/plain",
               .other_statuses = {{503, "At least one check failed; one line per check"}}}},
      {.verb = "GET", .pattern = "/cluster/status", .handler = &cluster_status,
       .policy = policies::read_cluster,
       .doc = {.id = "getClusterStatus", .tag = "Cluster", .summary = "Get summary statistics of the cluster",
               .response = "ClusterStatus"}},
      {.verb = "GET", .pattern = "/cluster/nodes", .handler = std::bind_front(&cluster_nodes, std::make_shared<NodePages>()),
       .policy = policies::read_cluster,
       .query = {"limit", "cursor", "sort", "fields", "q", "node", "role", "tag", "service", "status"},
       .doc = {.id = "listNodes", .tag = "Cluster", .summary = "List the nodes of the cluster",
               .response_type = &NodeList::document}},
      {.verb = "GET", .pattern = "/cluster/nodes/{id}", .handler = &cluster_node,
       .policy = policies::read_cluster,
       .doc = {.id = "getNode", .tag = "Cluster",
               .summary = "Get a node with its services and, for this node, its readiness checks",
               .response_type = &NodeDetail::document, .errors = {Errc::node_not_found}}},
      {.verb = "GET", .pattern = "/local/services", .handler = &local_services,
       .policy = policies::read_cluster,
       .doc = {.id = "listLocalServices", .tag = "Services",
               .summary = "List this node's services, with the reason for any that is not running",
               .response = "LocalServices"}},
      {.verb = "GET", .pattern = "/local/services/{name}", .handler = &local_service,
       .policy = policies::read_cluster,
       .doc = {.id = "getLocalService", .tag = "Services", .summary = "Get one service of this node",
               .response = "LocalService", .errors = {Errc::service_not_found}}},
      {.verb = "GET", .pattern = "/config", .handler = &config,
       .policy = {.min_role = Role::admin, .scope = "read:cluster"},
       .doc = {.id = "getConfig", .tag = "Cluster",
               .summary = "List this node's settings and where each value was set",
               .response = R"({"type": "object", "required": ["keys"], "properties": {
                 "keys": {"type": "array", "items": {"$ref": "#/components/schemas/Setting"}},
                 "total": {"type": "integer"}}})"}},
      {.verb = "GET", .pattern = "/errors/{name}", .handler = &error_page, .policy = policies::everyone,
       .doc = {.id = "getError", .tag = "Health", .summary = "Explain an error and how to fix it",
               .parameters = {{"name", "error_name"}}, .response = "ErrorMeaning",
               .errors = {Errc::not_found}}},
      {.verb = "GET", .pattern = "/metrics", .handler = &metrics,
       .policy = {.access = Access::local, .min_role = Role::viewer, .scope = "read:cluster"},
       .doc = {.id = "getMetrics", .tag = "Health", .summary = "Get metrics in Prometheus format",
               .response = R"({"type": "string"})", .media = "text/plain", .errors = {Errc::not_found}}},
  };
  // clang-format on
}

}  // namespace p2p
