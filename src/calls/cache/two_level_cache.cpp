#include "cache/two_level_cache.hpp"

#include <fmt/ranges.h>

namespace p2p {
namespace {

constexpr std::chrono::seconds between_sweeps{1};
constexpr std::size_t swept_at_once = 2'000;  // takes about 100 us

}  // namespace

TwoLevelCache::TwoLevelCache(Loop& loop, Random& random, Log& log, const CacheSettings& settings,
                             const Secret& secret, const std::string& cluster, std::string node)
    : loop_(loop),
      node_(std::move(node)),
      memory_(settings.memory, random),
      levels_{loop.clock(), memory_, nullptr, node_} {
  if (auto address = RedisAddress::parse(settings.redis_url); address && settings.memory.bytes > 0) {
    if (!settings.redis_ca.empty()) address->ca_file = settings.redis_ca;
    address->timeout = settings.redis_timeout;
    if (!address->ignored.empty())
      log.info("Cache",
               "the Redis URL has options without effect here: {}; to tune the "
               "connection, use the cache.redis_* settings",
               fmt::join(address->ignored, ", "));
    redis_.emplace(loop, *address, secret.reveal(), cluster, node_, random, log);
    levels_.shared = &*redis_;
  }
  schedule_sweep();
}

TwoLevelCache::~TwoLevelCache() { loop_.cancel(sweep_timer_); }

void TwoLevelCache::schedule_sweep() {
  sweep_timer_ = loop_.post_at(loop_.clock().now() + between_sweeps, [this] {
    memory_.sweep(loop_.clock().now(), swept_at_once);
    schedule_sweep();
  });
}

std::unique_ptr<MethodCache> TwoLevelCache::make_method_cache(const MethodEntry& method,
                                                              std::string_view content) {
  constexpr std::size_t max_methods = 10'000;  // services may have generated names
  if (seen_methods_.size() >= max_methods) all_invalidated_ = true;
  const bool renewed = all_invalidated_ || invalidated_services_.contains(method.generation->service()) ||
                       !seen_methods_.insert(method.path).second;
  return std::make_unique<CachedMethod>(levels_, method, content, renewed);
}

/// An invalidation also covers results that this node stored in Redis before its last start, including those
/// of services that are not loaded yet.
void TwoLevelCache::on_invalidation(const Invalidation& invalidation) {
  constexpr std::size_t max_services = 1'000;
  if (invalidation.service.empty() || invalidated_services_.size() >= max_services)
    all_invalidated_ = true;
  else
    invalidated_services_.insert(invalidation.service);
}

CacheStats TwoLevelCache::stats() const {
  CacheStats figures;
  figures.hits = levels_.hits;
  figures.misses = levels_.misses;
  figures.memory = memory_.stats();
  figures.has_redis = redis_.has_value();
  if (!redis_) return figures;
  figures.redis = redis_->stats();
  figures.link = redis_->servers().stats();
  figures.redis_address = redis_->servers().first().address().text();
  if (const auto failure = redis_->servers().failure()) figures.redis_troubles[RedisUse::connect] = *failure;
  figures.redis_troubles.insert(redis_->troubles().begin(), redis_->troubles().end());
  return figures;
}

}  // namespace p2p
