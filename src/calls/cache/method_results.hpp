// MethodResults: the results of one cached method of one generation, in the node's memory and, behind it, in
// Redis. It finds, stores and invalidates them; CachedMethod decides when the method runs.
//
// A result is stored under a key made from the call's parameters. In memory the key starts with the number of
// an epoch. To invalidate all results, the epoch is changed: old entries are no longer found, and expire.
// Each result also belongs to a group (params_group.hpp), by which those for certain parameters are invalidated.
//
// Threads:  `find`: any; the rest: the home loop.
// Lifetime: that of its generation.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cache/memory_cache.hpp"
#include "cache/params_key.hpp"
#include "cache/redis_cache.hpp"
#include "registry/generation.hpp"

namespace p2p {

/// Shared by all cached methods of a node.
struct CacheLevels {
  const Clock& clock;
  MemoryCache& memory;
  RedisCache* shared;       ///< null: there is no Redis
  const std::string& node;  ///< this node's id
  std::atomic<std::uint64_t> epochs{1};
  std::atomic<std::uint64_t> hits{0}, misses{0};  ///< of the memory
};

class MethodResults {
 public:
  /// The group of parameters whose meaning is not known. Every invalidation covers it.
  static constexpr std::string_view unknown_group = "?";

  /// `invalidate_old`: drop what Redis holds for this method.
  MethodResults(CacheLevels& levels, const MethodEntry& entry, std::string_view content, bool invalidate_old);

  /// `by` counts only if results are cached for each caller.
  [[nodiscard]] std::string key_of(const Value& params, const Caller* by) const;
  [[nodiscard]] std::string group_of(const Value& params) const;

  /// The result in memory.
  [[nodiscard]] std::optional<CachedResult> find(const Value& params, const Caller* by);
  /// Stores a result of the method in memory, and in Redis if there are `stamps` (from `find_shared`, before
  /// the method began).
  void store(const std::string& key, std::string_view group, const Value& value, const std::string& stamps);
  /// Stores in memory what was found in Redis.
  void store_found(const std::string& key, std::string_view group, const RedisCache::Result& found);
  /// Invalidates `group`, in which `key` is, and `unknown_group`.
  void invalidate(const std::string& key, std::string_view group);
  void invalidate_all();
  /// As in MethodCache. `end_change` returns whether the results have ended.
  void begin_change();
  bool end_change(std::string_view content);

  /// Whether Redis is reachable, and in use.
  [[nodiscard]] bool has_shared() const noexcept { return shared() != nullptr; }
  /// Looks in Redis. May call `done` inside.
  void find_shared(std::string_view key, std::string_view group, std::function<void(RedisCache::Found)> done);
  /// `done` gets true when this node shall run the method, and no other node is running it
  /// (RedisCache::claim). May call it inside.
  void claim(std::string_view key, std::function<void(bool)> done);
  void renew_claim(std::string_view key);
  void release_claim(std::string_view key);

 private:
  void append_key(const Value& params, const Caller* by, std::string& out) const;
  [[nodiscard]] std::string group_in_memory(std::string_view group) const;
  void use_content(std::string_view content);
  [[nodiscard]] RedisCache* shared() const noexcept;
  void invalidate_shared();
  void on_shared_invalidated(bool confirmed);

  CacheLevels& levels_;
  const MethodEntry& entry_;
  const ParamsKey params_;
  const bool is_per_caller_, is_cluster_wide_;
  std::optional<Digest> content_;  // none while the service's configuration changes
  RedisCache::KeySpace key_space_;
  std::atomic<std::uint64_t> epoch_;
  bool shared_is_stale_ = false;                 // an invalidation is not confirmed by Redis yet
  std::uint64_t invalidated_on_connection_ = 0;  // the connection of the last confirmed invalidation; 0: none
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
