#include "cache/method_results.hpp"

#include <algorithm>

#include "base/memory/empty_buffer.hpp"
#include "cache/params_group.hpp"

namespace p2p {
namespace {

using Milliseconds = std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr std::size_t epoch_bytes = sizeof(std::uint64_t);

Milliseconds in_ms(std::int64_t ns) { return std::chrono::ceil<Milliseconds>(nanoseconds(ns)); }

/// The part of a key that is valid in Redis too.
std::string_view without_epoch(std::string_view key) { return key.substr(epoch_bytes); }

}  // namespace

MethodResults::MethodResults(CacheLevels& levels, const MethodEntry& entry, std::string_view content,
                             bool invalidate_old)
    : levels_(levels),
      entry_(entry),
      params_(entry.info->parameters),
      is_per_caller_(entry.is_cached_per_caller()),
      is_cluster_wide_(entry.cache_scope == "cluster"),
      epoch_(levels.epochs++) {
  use_content(content);
  if (invalidate_old) invalidate_shared();
}

void MethodResults::use_content(std::string_view content) {
  content_ = sha256(content);
  if (levels_.shared == nullptr) return;
  constexpr Milliseconds reserve{60'000};
  key_space_ = levels_.shared->key_space(entry_.path, content, is_cluster_wide_ ? "cluster" : levels_.node,
                                         in_ms(entry_.cache_ttl_ns) + in_ms(entry_.timeout_ns) + reserve);
}

void MethodResults::append_key(const Value& params, const Caller* by, std::string& out) const {
  const std::uint64_t epoch = epoch_.load(std::memory_order_relaxed);
  out.append(reinterpret_cast<const char*>(&epoch), epoch_bytes);
  params_.append(params, out);
  if (!is_per_caller_ || by == nullptr) return;
  out += static_cast<char>(by->role);
  out += by->subject;
  for (const Scope& scope : by->scopes) (out += '\0') += scope.text;
}

std::string MethodResults::key_of(const Value& params, const Caller* by) const {
  std::string key;
  append_key(params, by, key);
  return key;
}

std::string MethodResults::group_of(const Value& params) const {
  return params_group(params, entry_.params_schema).value_or(std::string(unknown_group));
}

/// The epoch tells the groups of different methods apart.
std::string MethodResults::group_in_memory(std::string_view group) const {
  const std::uint64_t epoch = epoch_.load(std::memory_order_relaxed);
  return std::string(reinterpret_cast<const char*>(&epoch), epoch_bytes).append(group);
}

std::optional<CachedResult> MethodResults::find(const Value& params, const Caller* by) {
  thread_local std::string key;  // reused, so that a lookup needs no allocation
  append_key(params, by, key);
  const Instant now = levels_.clock.coarse_now();
  const auto cached = levels_.memory.find(key, now);
  empty_buffer(key);
  if (!cached) return std::nullopt;
  levels_.hits.fetch_add(1, std::memory_order_relaxed);
  return CachedResult{*cached->value,
                      std::max<std::int64_t>(0, nanoseconds(now - cached->created_at).count())};
}

void MethodResults::store(const std::string& key, std::string_view group, const Value& value,
                          const std::string& stamps) {
  const Instant now = levels_.clock.now();
  const nanoseconds ttl(entry_.cache_ttl_ns);
  const bool fits =
      levels_.memory.put(key, group_in_memory(group), {std::make_shared<const Value>(value), now}, now + ttl);
  if (fits && !stamps.empty() && has_shared())
    levels_.shared->put(key_space_, without_epoch(key), stamps, value, in_ms(ttl.count()));
}

void MethodResults::store_found(const std::string& key, std::string_view group,
                                const RedisCache::Result& found) {
  const Instant now = levels_.clock.now();
  const nanoseconds longest(entry_.cache_ttl_ns);
  (void)levels_.memory.put(key, group_in_memory(group),
                           {std::make_shared<const Value>(found.value), now - found.age},
                           now + std::min<nanoseconds>(found.left, longest));
}

void MethodResults::invalidate_all() {
  epoch_.store(levels_.epochs++, std::memory_order_relaxed);
  invalidate_shared();
}

void MethodResults::invalidate(const std::string& key, std::string_view group) {
  for (const std::string_view each : {group, unknown_group})
    levels_.memory.erase_group(group_in_memory(each));
  if (levels_.shared == nullptr || shared_is_stale_) return;
  levels_.shared->erase(key_space_, without_epoch(key));
  for (const std::string_view each : {group, unknown_group})
    levels_.shared->invalidate_group(key_space_, each, [this, alive = std::weak_ptr(alive_)](bool confirmed) {
      if (alive.expired()) return;
      if (!confirmed) return invalidate_shared();
      if (!shared_is_stale_) on_shared_invalidated(true);
    });
}

void MethodResults::begin_change() {
  invalidate_all();
  content_.reset();
}

bool MethodResults::end_change(std::string_view content) {
  if (content_ == sha256(content)) return false;
  if (content_) invalidate_shared();
  alive_ = std::make_shared<bool>(true);  // replies about the old keys confirm nothing for the new ones
  use_content(content);
  invalidate_all();
  return true;
}

// ---------------------------------------------------------------- Redis

RedisCache* MethodResults::shared() const noexcept {
  return content_ && levels_.shared != nullptr && levels_.shared->ready(key_space_) ? levels_.shared
                                                                                    : nullptr;
}

/// Until Redis has confirmed the invalidation, its results are not used.
void MethodResults::invalidate_shared() {
  if (levels_.shared == nullptr) return;
  shared_is_stale_ = true;
  levels_.shared->invalidate_all(key_space_, [this, alive = std::weak_ptr(alive_)](bool confirmed) {
    if (!alive.expired()) on_shared_invalidated(confirmed);
  });
}

void MethodResults::on_shared_invalidated(bool confirmed) {
  shared_is_stale_ = !confirmed;
  if (confirmed) invalidated_on_connection_ = levels_.shared->connection_id(key_space_);
}

void MethodResults::find_shared(std::string_view key, std::string_view group,
                                std::function<void(RedisCache::Found)> done) {
  // After a reconnect the server may have lost the invalidation and hold old results again.
  if (invalidated_on_connection_ != 0 &&
      invalidated_on_connection_ != levels_.shared->connection_id(key_space_))
    shared_is_stale_ = true;
  if (!shared_is_stale_) return levels_.shared->find(key_space_, without_epoch(key), group, std::move(done));
  invalidate_shared();
  done({});
}

void MethodResults::claim(std::string_view key, std::function<void(bool)> done) {
  RedisCache* const redis = is_cluster_wide_ ? shared() : nullptr;
  if (redis == nullptr) return done(true);
  redis->claim(key_space_, without_epoch(key), std::move(done));
}

void MethodResults::renew_claim(std::string_view key) {
  if (RedisCache* redis = shared()) redis->renew_claim(key_space_, without_epoch(key));
}

void MethodResults::release_claim(std::string_view key) {
  if (RedisCache* redis = shared()) redis->release_claim(key_space_, without_epoch(key));
}

}  // namespace p2p
