#include "node/cache_metrics.hpp"

namespace p2p {
namespace {

/// All that does not work at the moment; null when all does.
Value trouble_text(const CacheStats& cache) {
  std::string text;
  for (const auto& [use, trouble] : cache.redis_troubles)
    text.append(text.empty() ? "" : "; ").append(trouble.text());
  return text.empty() ? Value() : Value(std::move(text));
}

/// The same one by one, for programs.
Value trouble_list(const CacheStats& cache) {
  Value list = Value::array();
  for (const auto& [use, trouble] : cache.redis_troubles)
    list.push_back(Value{{"use", std::string(name_of(use))},
                         {"error", trouble.error},
                         {"text", trouble.what},
                         {"remedy", trouble.remedy}});
  return list;
}

}  // namespace

void add_cache_metrics(MetricsText& text, const CacheStats& cache, bool is_redis_configured) {
  const auto looked = [&](const char* level, const char* result, std::uint64_t count) {
    text.counter("p2p_cache_requests_total", "Lookups of cached results, by cache level (memory or Redis)",
                 static_cast<double>(count), {{"level", level}, {"result", result}});
  };
  looked("memory", "hit", cache.hits);
  looked("memory", "miss", cache.misses);
  text.counter("p2p_cache_evictions_total", "Cached results that were evicted to make room",
               static_cast<double>(cache.memory.evicted));
  text.gauge("p2p_cache_entries", "Cached results in memory", static_cast<double>(cache.memory.entries));
  text.gauge("p2p_cache_bytes", "Memory used by cached results", static_cast<double>(cache.memory.bytes));
  if (!cache.has_redis) return;
  looked("redis", "hit", cache.redis.hits);
  looked("redis", "miss", cache.redis.misses);
  text.counter("p2p_redis_rejected_total",
               "Values in Redis that were ignored because this cluster did not write them",
               static_cast<double>(cache.redis.rejected));
  text.counter("p2p_redis_refused_total",
               "Results that Redis refused to store, because it is full or a replica",
               static_cast<double>(cache.redis.refused));
  text.counter("p2p_redis_lost_total", "Connections to Redis that were lost",
               static_cast<double>(cache.link.lost));
  text.gauge("p2p_redis_up", "Whether Redis is reachable", cache.link.up ? 1 : 0);
  text.gauge("p2p_redis_expected", "Whether Redis is configured, or has been reached at the default address",
             is_redis_configured || cache.link.up || cache.link.lost > 0 ? 1 : 0);
  text.gauge("p2p_redis_breaker_open", "Whether calls skip Redis because it did not respond",
             cache.link.breaker_open ? 1 : 0);
  for (const auto& [use, trouble] : cache.redis_troubles)
    text.gauge("p2p_redis_trouble", "Operations that Redis currently refuses", 1,
               {{"use", std::string(name_of(use))}, {"error", trouble.error}});
}

Value cache_status(const CacheStats& cache) {
  Value redis;
  if (cache.has_redis)
    redis = Value{{"at", cache.redis_address},
                  {"up", cache.link.up},
                  {"breaker", cache.link.breaker_open ? "open" : "closed"},
                  {"trouble", trouble_text(cache)},
                  {"troubles", trouble_list(cache)},
                  {"hits", cache.redis.hits},
                  {"misses", cache.redis.misses},
                  {"rejected", cache.redis.rejected},
                  {"refused", cache.redis.refused}};
  return Value{{"hits", cache.hits},
               {"misses", cache.misses},
               {"evicted", cache.memory.evicted},
               {"entries", cache.memory.entries},
               {"bytes", cache.memory.bytes},
               {"redis", std::move(redis)}};
}

ReadyCheck redis_check(const CacheStats& cache) {
  if (!cache.has_redis) return {"redis", true, "turned off"};
  if (!cache.link.up) return {"redis", true, "Redis is not reachable, so results are cached in memory only"};
  const Value trouble = trouble_text(cache);
  return {"redis", true, cache.redis_address + (trouble.is_null() ? "" : ", but " + trouble.as_string())};
}

}  // namespace p2p
