// CacheSettings: the size of the result cache, and the address of its second level, a Redis.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

namespace p2p {

/// Limits of the results in the node's memory.
struct MemoryLimits {
  std::size_t bytes = 64 * 1024 * 1024;  ///< of all results; 0 turns the cache off
  std::size_t entries = 100'000;         ///< limits the time to sweep many small results
  std::size_t entry = 1024 * 1024;       ///< bytes of one result; larger ones are not cached
};

struct CacheSettings {
  MemoryLimits memory;
  std::string redis_url = "redis://localhost:6379";  ///< empty: memory only
  std::string redis_ca;  ///< CA certificates for rediss://, a file; empty: those of this machine
  /// How long a call waits for Redis. A slower server is not used.
  std::chrono::milliseconds redis_timeout{50};
};

}  // namespace p2p
