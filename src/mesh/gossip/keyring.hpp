// Keyring: the encryption keys of a cluster. The primary, the first one, encrypts outgoing messages; incoming
// ones are tried with every key. So keys can be rotated without downtime: add the new key on all nodes, make
// it the primary on all nodes, remove the old one (docs/protocol/gossip.md, section 4.4).
//
// Threads: one at a time; the gossip thread's.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "gossip/aes_gcm.hpp"
#include "gossip/limits.hpp"
#include "gossip/nonce_window.hpp"

namespace p2p::gossip {

inline constexpr std::size_t replay_window = 16'384;  ///< remembered datagrams, 16 bytes each
inline constexpr std::size_t keys_limit = 16;  ///< each is tried on every datagram that no other key decrypts

class Keyring {
 public:
  /// `primary` must have 16, 24 or 32 bytes, else invalid_params. `random` outlives the keyring.
  [[nodiscard]] static Result<Keyring> make(Secret primary, Random& random,
                                            std::size_t window = replay_window);

  // Changing keys. Changes take effect at once.
  /// Appends a key; one that is already present stays in place. too_large above `keys_limit`.
  [[nodiscard]] Result<void> add(Secret key);
  /// Makes a key the primary; not_found unless it has been added.
  [[nodiscard]] Result<void> use(std::string_view key);
  /// Removes a key; conflict for the primary.
  [[nodiscard]] Result<void> remove(std::string_view key);
  /// The primary first. The views are valid until the next change.
  [[nodiscard]] std::vector<std::string_view> keys() const;

  // Datagrams.
  [[nodiscard]] Bytes seal(std::string_view datagram);
  /// parse_error: too short; unauthenticated: no key decrypts it; conflict: received before (replay).
  [[nodiscard]] Result<Bytes> open(std::string_view datagram);

  // Messages of streams, with a header that contains the length (gossip/stream_framer.hpp).
  [[nodiscard]] Bytes seal_frame(std::string_view message);
  [[nodiscard]] Result<Bytes> open_frame(std::string_view frame);

 private:
  Keyring(Secret primary, Random& random, std::size_t window);
  [[nodiscard]] std::vector<AesGcm>::iterator find(std::string_view key);
  [[nodiscard]] Result<Bytes> open_with_any(std::string_view payload, std::string_view additional_data);

  std::vector<AesGcm> keys_;
  Random* random_;
  NonceWindow seen_nonces_;
};

}  // namespace p2p::gossip
