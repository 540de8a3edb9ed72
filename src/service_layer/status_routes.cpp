// The read-only routes about this node and the cluster: health, readiness, nodes, services, settings,
// metrics, errors.
#include "model/error_table.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/list_query.hpp"
#include "service_layer/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::string_view probe_query[] = {"verbose", "exclude"};
constexpr std::string_view node_query[] = {"limit", "cursor", "sort", "fields",  "q",
                                           "node",  "role",   "tag",  "service", "status"};
constexpr std::string_view node_columns[] = {
    "node_id",       "address",     "port",         "role",           "capabilities", "last_seen",
    "metadata",      "status",      "state",        "self",           "tags",         "services",
    "rtt_ms",        "incarnation", "cpu_percent",  "memory_percent", "facts_age_ms", "catalog",
    "catalog_known", "hostname",    "in_inventory", "ephemeral"};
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

void cluster_nodes(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<ListQuery> list = ListQuery::read(*query, nodes_shape);
  if (!list) return respond_error(api, request, exchange, list.error());
  Result<NodeFilter> filter = NodeFilter::read(*query, query->all("status"));
  if (!filter) return respond_error(api, request, exchange, filter.error());
  filter->resolve(api.node);
  const Value all = api.node.cluster_nodes();
  Value chosen = Value::array();
  for (const Value& node : all["nodes"].as_array())
    if (filter->matches(node)) chosen.push_back(node);
  Result<Value> page = list->page(std::move(chosen));
  if (page)
    for (const char* count : {"coordinators", "workers"}) page->set(count, all[count]);
  respond_list(api, request, exchange, page, nodes_shape);
}

void cluster_node(ApiContext& api, const Request& request, HttpExchange& exchange) {
  Value node = api.node.node_detail(request.path_params[0]);
  if (!node.is_null()) return respond_json(api, request, exchange, node);
  respond_error(api, request, exchange,
                Error(Errc::node_not_found, "no node " + std::string(request.path_params[0].substr(0, 64))));
}

void cluster_reachability(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_reachability(api, request, exchange, {});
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
  return {{"GET", "/health", &health},
          {"GET", "/livez", &livez, probe_query},
          {"GET", "/readyz", &readyz, probe_query},
          {"GET", "/cluster/status", &cluster_status},
          {"GET", "/cluster/nodes", &cluster_nodes, node_query},
          {"GET", "/cluster/nodes/{id}", &cluster_node},
          {"GET", "/cluster/reachability", &cluster_reachability},
          {"GET", "/local/services", &local_services},
          {"GET", "/local/services/{name}", &local_service},
          {"GET", "/config", &config},
          {"GET", "/errors/{name}", &error_page},
          {"GET", "/metrics", &metrics}};
}

}  // namespace p2p
