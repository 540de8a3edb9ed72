#include "service_layer/lists/where.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "fleet/broadcast_options.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

/// The result of ApiSettings::match_facts, with remarks only about the nodes that `others` selects.
FactMatch fact_match_of(const Value& found, const NodeSelector& others, const Value& rows) {
  const NodeSelector select = others.resolved(rows);
  std::set<std::string> selected;
  for (const Value& row : rows.as_array())
    if (select.matches(row)) selected.insert(row["node_id"].as_string());
  const auto items = [&](const char* name) {
    return found[name].is_array() ? found[name].as_array() : Array();
  };
  const auto is_selected = [&](const Value& id) {
    return id.is_string() && selected.contains(id.as_string());
  };
  FactMatch match;
  for (const Value& id : items("matching"))
    if (id.is_string()) match.ids.push_back(id.as_string());
  for (const Value& entry : items("lacking"))
    if (is_selected(entry["node_id"])) match.lacking.push_back(entry);
  for (const Value& id : items("stale"))
    if (is_selected(id)) match.stale.push_back(id);
  return match;
}

/// Runs `next` with a request that has a `fact_match`, or responds with an error.
void resolve_where(ApiContext& api, const Request& request, HttpExchange& exchange,
                   std::vector<std::string> conditions, NodeSelector others, RouteHandler next) {
  if (auto allowed = check_access(policies::read_cluster, *request.caller); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  if (!api.settings.match_facts)
    return respond_error(
        api, request, exchange,
        Error(Errc::unavailable,
              "where: this node cannot select machines by their facts; select them by name or by label"));
  api.settings.match_facts(std::move(conditions),
                           [&api, &exchange, waiting = std::make_unique<WholeRequestCopy>(request),
                            others = std::move(others), next = std::move(next)](const Result<Value>& found) {
                             if (!found) return respond_error(api, waiting->request, exchange, found.error());
                             waiting->request.fact_match = std::make_shared<const FactMatch>(
                                 fact_match_of(*found, others, api.node.known_nodes()));
                             next(api, waiting->request, exchange);
                           });
}

void resolve_where_in_query(const RouteHandler& handler, ApiContext& api, const Request& request,
                            HttpExchange& exchange) {
  if (request.http.query.empty() || request.fact_match != nullptr) return handler(api, request, exchange);
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (!query->has("where")) return handler(api, request, exchange);
  // In some lists, `service` and other values of `status` filter the rows and not the nodes.
  std::vector<std::string> status = query->all("status");
  std::erase_if(status, std::not_fn(&NodeFilter::is_status));
  const Result<NodeFilter> others =
      NodeFilter::read(*query, status, NodeFilter::ServiceParameter::filters_rows);
  if (!others) return respond_error(api, request, exchange, others.error());
  resolve_where(api, request, exchange, query->all("where"), others->selector(), handler);
}

}  // namespace

std::vector<Route> with_selectors(std::vector<Route> routes) {
  for (Route& route : routes) {
    const auto has = [&](std::string_view name) { return std::ranges::count(route.query, name) > 0; };
    if (!has("tag")) continue;
    if (!has("label")) route.query.emplace_back("label");
    if (has("where")) continue;
    route.query.emplace_back("where");
    route.handler = std::bind_front(&resolve_where_in_query, std::move(route.handler));
  }
  return routes;
}

void resolve_where_in(ApiContext& api, const Request& request, HttpExchange& exchange, Value body,
                      BodyHandler handler) {
  Value select = std::as_const(body)["select"];
  const Value where = std::as_const(select)["where"];
  if (where.is_null()) return handler(api, request, exchange, std::move(body));
  Result<std::vector<std::string>> conditions = read_selector_values("where", where);
  if (!conditions) return respond_error(api, request, exchange, conditions.error());
  std::erase_if(select.make_object(), [](const Member& member) { return member.first == "where"; });
  Result<NodeSelector> others = read_selector(select);
  if (!others) return respond_error(api, request, exchange, others.error());
  if (conditions->empty() || others->among)
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_params,
                               "select.where: expected at least one condition, such as os.id=debian; it "
                               "cannot be combined with the field select.among"));
  resolve_where(api, request, exchange, *std::move(conditions), *std::move(others),
                [body = std::move(body), select = std::move(select), handler = std::move(handler)](
                    ApiContext& context, const Request& resolved, HttpExchange& waiting) mutable {
                  const std::vector<std::string>& ids = resolved.fact_match->ids;
                  select.set("among", Array(ids.begin(), ids.end()));
                  body.set("select", std::move(select));
                  handler(context, resolved, waiting, std::move(body));
                });
}

RouteHandler with_where(RouteHandler handler) {
  return [handler = std::move(handler)](ApiContext& api, const Request& request, HttpExchange& exchange) {
    // The handler reports an invalid body, and refuses a `where` that is not found here.
    const Result<Value> body = request.http.body.contains(R"("where")")
                                   ? json::parse(request.http.body, api.settings.json, 1)
                                   : Result<Value>(Value());
    if (!body || (*body)["select"]["where"].is_null()) return handler(api, request, exchange);
    resolve_where_in(
        api, request, exchange, *body,
        [handler](ApiContext& context, const Request& resolved, HttpExchange& waiting, const Value& changed) {
          const std::string text = json::dump(changed);
          HttpRequest http = resolved.http;
          http.body = text;
          handler(context, resolved.with_http(http), waiting);
        });
  };
}

}  // namespace p2p
