// NonceWindow: the last nonces received, to detect replayed datagrams. Only nonces of decrypted datagrams are
// added, so it cannot be filled without a key.
//
// It stores 8 of a nonce's 12 random bytes: a false match happens once in 10^15 datagrams. Adding takes
// constant time on average; the secret `seed` prevents an attacker from choosing nonces that collide.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace p2p::gossip {

class NonceWindow {
 public:
  /// `capacity`: at least 1; 16 bytes each.
  NonceWindow(std::size_t capacity, std::uint64_t seed);

  /// False when `nonce` (8 bytes or more) is among the last ones. Otherwise adds it, and removes the oldest
  /// if there are too many.
  [[nodiscard]] bool add(std::string_view nonce);

 private:
  using Slot = std::uint32_t;
  static constexpr Slot none = ~Slot{0};
  struct Entry {
    std::uint64_t fingerprint = 0;
    Slot next = none;  // in the same bucket
  };

  [[nodiscard]] Slot& bucket_of(std::uint64_t fingerprint);
  [[nodiscard]] bool has(std::uint64_t fingerprint);
  void unlink(Slot slot);

  std::size_t capacity_;
  std::uint64_t seed_;
  std::size_t oldest_ = 0;      // the slot to overwrite next once all are in use
  std::vector<Entry> entries_;  // a ring buffer once it has `capacity` entries
  std::vector<Slot> buckets_;   // their number is a power of two
};

}  // namespace p2p::gossip
