// MemoryCache: the first level of the result cache, in the memory of this node. Results expire after their
// time; when it is full, the least recently used ones are evicted.
//
// Threads: any; a lookup holds a lock for about 50 ns.
// Does not: know methods. CachedMethod makes the keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/secrets/random.hpp"
#include "base/time/clock.hpp"
#include "cache/cache_settings.hpp"

namespace p2p {

/// The approximate memory of a document, including the allocator's overhead.
[[nodiscard]] std::size_t memory_of(const Value& document) noexcept;

class MemoryCache {
 public:
  struct CachedValue {
    std::shared_ptr<const Value> value;
    Instant created_at;
  };
  struct Stats {
    std::uint64_t evicted = 0;  ///< removed before they expired
    std::size_t entries = 0, bytes = 0;
  };

  MemoryCache(const MemoryLimits& limits, Random& random);

  [[nodiscard]] std::optional<CachedValue> find(std::string_view key, Instant now);
  /// Adds or replaces an entry. False when it is too large.
  bool put(std::string_view key, std::string_view group, CachedValue cached, Instant until);
  void erase_group(std::string_view group);
  /// Checks the next entries, at most `max_entries`, and removes expired ones.
  void sweep(Instant now, std::size_t max_entries);
  [[nodiscard]] Stats stats() const;

 private:
  using Groups = std::multimap<std::string, std::string_view, std::less<>>;  // to the keys of their entries
  struct Entry {
    std::string key;
    CachedValue kept;
    Instant expires_at;
    std::size_t bytes;
    Groups::iterator in_group;
  };
  using Entries = std::list<Entry>;  // most recently used first
  /// Keys contain data of clients. Random secrets keep them from choosing keys with equal hashes.
  struct Hash {
    using is_avalanching = void;
    std::uint64_t secrets[2];
    [[nodiscard]] std::size_t operator()(std::string_view key) const noexcept;
  };

  void drop(Entries::iterator entry);

  const MemoryLimits limits_;
  mutable std::mutex mutex_;
  Entries entries_;
  boost::unordered_flat_map<std::string_view, Entries::iterator, Hash> index_;
  Groups groups_;
  Entries::iterator sweep_position_;  // where the next sweep starts
  std::size_t bytes_ = 0;
  std::uint64_t evicted_ = 0;
};

}  // namespace p2p
