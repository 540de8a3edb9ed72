// The result cache as GET /metrics, /cluster/status and /readyz show it.
#pragma once

#include "cache/two_level_cache.hpp"
#include "service_layer/node_view.hpp"
#include "telemetry/metrics_text.hpp"

namespace p2p {

/// `is_redis_configured`: cache.redis_url is set. Otherwise the node only tries the default address.
void add_cache_metrics(MetricsText& text, const CacheStats& cache, bool is_redis_configured);
/// {"hits", "misses", "evicted", "entries", "bytes", "redis"}; `redis` is null when it is turned off.
[[nodiscard]] Value cache_status(const CacheStats& cache);
/// Always ok: a node is ready without Redis.
[[nodiscard]] ReadyCheck redis_check(const CacheStats& cache);

}  // namespace p2p
