// TwoLevelCache: the node's cache of method results: memory first, then a Redis that the nodes share. It
// creates a CachedMethod for each method that declares a cache_ttl.
//
// Threads:  as CachedMethod; `stats` the home loop.
// Lifetime: outlives the generations of all services; the loop outlives it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/secrets/secret.hpp"
#include "cache/cache_settings.hpp"
#include "cache/cached_method.hpp"

namespace p2p {

struct CacheStats {
  std::uint64_t hits = 0, misses = 0;  ///< in memory
  MemoryCache::Stats memory;
  bool has_redis = false;
  RedisCache::Stats redis;
  RedisConnection::Stats link;
  std::string redis_address;
  std::map<RedisUse, RedisTrouble> redis_troubles;  ///< what does not work at the moment, and why
};

class TwoLevelCache final : public ResultCache {
 public:
  /// `secret` is the cluster's key.
  TwoLevelCache(Loop& loop, Random& random, Log& log, const CacheSettings& settings, const Secret& secret,
                const std::string& cluster, std::string node);
  TwoLevelCache(const TwoLevelCache&) = delete;
  TwoLevelCache& operator=(const TwoLevelCache&) = delete;
  ~TwoLevelCache();

  [[nodiscard]] std::unique_ptr<MethodCache> make_method_cache(const MethodEntry& method,
                                                               std::string_view content) override;
  void on_invalidation(const Invalidation& invalidation) override;
  [[nodiscard]] CacheStats stats() const;

  /// The second level, which also carries messages; null: there is none.
  [[nodiscard]] RedisCache* redis() noexcept { return redis_ ? &*redis_ : nullptr; }

 private:
  void schedule_sweep();

  Loop& loop_;
  const std::string node_;
  MemoryCache memory_;
  std::optional<RedisCache> redis_;
  CacheLevels levels_;
  std::set<std::string, std::less<>> seen_methods_;  // methods of which this node had a version before
  std::set<std::string, std::less<>>
      invalidated_services_;      // services with invalidated results since the start
  bool all_invalidated_ = false;  // all results were, or there are too many names
  Executor::TimerId sweep_timer_ = 0;
};

}  // namespace p2p
