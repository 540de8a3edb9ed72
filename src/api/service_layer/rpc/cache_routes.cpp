// POST /admin/cache/invalidate: drops cached results on all nodes, by a broadcast of
// system/invalidate_results. The response has a row for each node.
#include "registry/result_cache.hpp"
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

void invalidate(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  Result<Value> body = json::parse(request.http.body, api.settings.json);
  if (!body) return refuse(body.error());
  const Result<Invalidation> invalidation = Invalidation::parse(*body);
  if (!invalidation) return refuse(invalidation.error());
  if (const auto valid = check_params(api, *invalidation); !valid) return refuse(valid.error());
  Value entries = Value::array({*std::move(body)});
  start_broadcast(api, request, exchange,
                  Value{{"method", invalidate_method},
                        {"params", Value{{"results", std::move(entries)}}},
                        {"include_self", true},
                        {"timeout_ms", node_timeout_ms}});
}

}  // namespace

std::vector<Route> cache_routes() {
  // clang-format off
  return {
      {.verb = "POST", .pattern = "/admin/cache/invalidate", .handler = &invalidate,
       .policy = policies::broadcast, .accepts_idempotency_key = true,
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
