// TokenCache: verified tokens, so that a request costs a lookup instead of a signature check.
//
// The key is the whole text of the token. A slot is chosen by a seeded hash of its last 32 characters, which
// belong to the signature: an attacker cannot choose them for a valid token, so slots fill evenly. Then the
// length and every byte are compared.
//
// An entry is dropped when its token expires.
//
// Limits:  at most `slots` entries of at most `max_token_bytes`. A hit allocates nothing.
// Threads: one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"
#include "model/caller.hpp"

namespace p2p {

class TokenCache {
 public:
  static constexpr std::size_t default_slots = 4096;        ///< about 3 MiB when full of ordinary tokens
  static constexpr std::size_t max_token_bytes = 4 * 1024;  ///< a longer token is verified each time

  /// `slots` is rounded up to a power of two, at least 4.
  explicit TokenCache(std::uint64_t seed, std::size_t slots = default_slots);

  /// The caller of `token`, or null: then it has to be verified.
  [[nodiscard]] CallerPtr find(std::string_view token, WallTime now);

  /// Stores `token` until `caller->expires`. A full set replaces its entries in turn.
  void put(std::string_view token, CallerPtr caller, WallTime now);

  /// Forgets all tokens, so that each is verified again.
  void clear();

  [[nodiscard]] std::size_t size() const noexcept;

 private:
  static constexpr std::size_t ways = 4;
  struct Entry {
    std::uint64_t hash = 0;
    WallTime expires{};
    std::string text;
    CallerPtr caller;  // null: a free slot
  };

  [[nodiscard]] std::uint64_t hash(std::string_view token) const noexcept;
  [[nodiscard]] Entry* set_of(std::uint64_t hash) noexcept { return &entries_[(hash & mask_) * ways]; }
  [[nodiscard]] Entry& victim(Entry* set, WallTime now) noexcept;

  std::uint64_t seed_;
  std::uint64_t mask_;           // number of sets - 1
  std::size_t next_victim_ = 0;  // the entry of a full set that is replaced next
  std::vector<Entry> entries_;
};

}  // namespace p2p
