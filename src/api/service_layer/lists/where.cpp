#include "service_layer/lists/where.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "bridge/selector_checks.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/lists/selection.hpp"
#include "service_layer/node_view.hpp"

namespace p2p {
namespace {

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
  match_conditions(api.settings, api.node, *request.caller, query->all("where"), others->selector(),
                   ConditionSource::request,
                   [&api, &exchange, handler,
                    waiting = std::make_unique<WholeRequestCopy>(request)](Result<FactMatch> match) {
                     if (!match) return respond_error(api, waiting->request, exchange, match.error());
                     waiting->request.fact_match = std::make_shared<const FactMatch>(*std::move(match));
                     handler(api, waiting->request, exchange);
                   });
}

void check_exclusions_in_query(const RouteHandler& handler, ApiContext& api, const Request& request,
                               HttpExchange& exchange) {
  if (!request.http.query.contains('!') && !request.http.query.contains("%21"))
    return handler(api, request, exchange);
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<NodeFilter> filter = NodeFilter::read(*query, {});
  if (!filter) return respond_error(api, request, exchange, filter.error());
  NodeSelector select = filter->selector();
  // The audit log also knows the names of retired machines.
  if (request.route->pattern.starts_with("/cluster/audit")) select.nodes.clear();
  if (auto valid = check_exclusions(select, api.node.known_nodes()); !valid)
    return respond_error(api, request, exchange, valid.error());
  handler(api, request, exchange);
}

}  // namespace

std::vector<Route> with_selectors(std::vector<Route> routes) {
  for (Route& route : routes) {
    const auto has = [&](std::string_view name) { return std::ranges::count(route.query, name) > 0; };
    if (!has("tag")) continue;
    if (!has("label")) route.query.emplace_back("label");
    if (!has("where")) {
      route.query.emplace_back("where");
      route.handler = std::bind_front(&resolve_where_in_query, std::move(route.handler));
    }
    route.handler = std::bind_front(&check_exclusions_in_query, std::move(route.handler));
  }
  return routes;
}

void resolve_where_in(ApiContext& api, const Request& request, HttpExchange& exchange, Value body,
                      BodyHandler handler) {
  Value select = std::as_const(body)["select"];
  if (std::as_const(select)["where"].is_null()) return handler(api, request, exchange, std::move(body));
  if (auto valid = check_select_member(body); !valid)
    return respond_error(api, request, exchange, valid.error());
  resolve_selection(
      api.settings, api.node, *request.caller, std::move(select), ConditionSource::request,
      [&api, &exchange, body = std::move(body), handler = std::move(handler),
       waiting = std::make_unique<WholeRequestCopy>(request)](Result<ResolvedSelection> resolved) mutable {
        if (!resolved) return respond_error(api, waiting->request, exchange, resolved.error());
        waiting->request.fact_match = std::make_shared<const FactMatch>(std::move(resolved->match));
        body.set("select", std::move(resolved->select));
        handler(api, waiting->request, exchange, std::move(body));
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
