// POST /admin/cache/invalidate: drops cached results on all nodes, by a broadcast of
// system/invalidate_results. The response has a row for each node.
#include <set>

#include "registry/result_cache.hpp"
#include "service_layer/dry_run.hpp"
#include "service_layer/rpc/broadcasts.hpp"

namespace p2p {
namespace {

constexpr std::string_view invalidate_method = "system/invalidate_results";
constexpr std::int64_t node_timeout_ms = 2'000;  // for a node that does not respond

/// Checks `params` once, so that a mistake is one error and not one per node.
Result<void> check_params(ApiContext& api, const Invalidation& invalidation) {
  const ServiceEntry* service = api.runner.snapshot().find(invalidation.service);
  if (!invalidation.params || service == nullptr || service->generation == nullptr) return {};
  const MethodEntry* method = service->generation->find(invalidation.method);
  return method == nullptr ? Result<void>() : CallRunner::check_params(*method, *invalidation.params);
}

/// As Invalidation::matches, for a method of any node.
bool has_matching_cache(const Invalidation& invalidation, const OfferedMethod& method) {
  if (method.policy.cache_ttl_ms == 0) return false;
  if (invalidation.all) return true;
  if (invalidation.tag.empty())
    return method.service == invalidation.service &&
           (invalidation.method.empty() || method.name == invalidation.method);
  std::string tags = ',' + method.policy.cache_tags + ',';
  std::erase(tags, ' ');
  return tags.contains(',' + invalidation.tag + ',');
}

/// The catalogue names the nodes that cache a method, but not what they hold at the moment.
void preview_invalidation(const CatalogueView& catalogue, const Invalidation& invalidation,
                          Differences& differences) {
  for (const auto& [path, offers] : catalogue.methods()) {
    std::set<std::string> ids;
    for (const auto& offer : offers)
      if (has_matching_cache(invalidation, *offer.definition))
        for (const CatalogueView::Node* node : *offer.nodes) ids.insert(node->id);
    if (ids.empty()) continue;
    const OfferedMethod& method = *offers.front().definition;
    differences.compare(
        "cached results of " + method.service + '.' + method.name,
        Value{{"nodes", Array(ids.begin(), ids.end())}, {"params", invalidation.params.value_or(Value())}},
        Value());
  }
}

void invalidate(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<Preview> preview = preview_of(*query);
  if (!preview) return refuse(preview.error());
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return refuse(body.error());
  const Result<Invalidation> invalidation = Invalidation::parse(*body);
  if (!invalidation) return refuse(invalidation.error());
  if (const auto valid = check_params(api, *invalidation); !valid) return refuse(valid.error());
  Value entries = Value::array({*std::move(body)});
  Value options{{"method", invalidate_method},
                {"params", Value{{"results", std::move(entries)}}},
                {"include_self", true},
                {"timeout_ms", node_timeout_ms}};
  if (!*preview) return start_broadcast(api, request, exchange, std::move(options));
  preview_invalidation(*api.node.catalogue(), *invalidation, **preview);
  responder(api, request,
            exchange)(with_preview(preview_broadcast(api, request, std::move(options)), *preview));
}

}  // namespace

std::vector<Route> cache_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/cache/invalidate", .handler = &invalidate,
       .policy = policies::broadcast, .query = {"dry_run"}, .accepts_idempotency_key = true,
       .doc = {.id = "invalidateCache", .tag = "Administration",
               .summary = "Remove cached results on all nodes",
               .description = "The body selects the results to remove: those of one `method` (add `params` "
                              "for one result), of one `service`, of the methods with a `tag`, or `all`.",
               .body = R"({"type": "object", "properties": {"method": {"type": "string"},
                 "params": {"type": "object", "additionalProperties": true},
                 "service": {"type": "string"}, "tag": {"type": "string"},
                 "all": {"type": "boolean"}}})",
               .example = R"({"service": "system"})", .response = "Broadcast", .streams = true,
               .errors = {Errc::invalid_params, Errc::audit_unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
