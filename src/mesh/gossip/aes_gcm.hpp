// AesGcm: one key with its expanded schedule. Encrypts and decrypts payloads in memberlist's format: version,
// nonce, ciphertext, tag (docs/protocol/gossip.md, section 4.4).
//
// Threads: one at a time. Only the result is allocated.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "gossip/node_info.hpp"

namespace p2p::gossip {

inline constexpr std::size_t nonce_size = 12;
inline constexpr std::size_t tag_size = 16;
inline constexpr std::size_t sealed_overhead = 1 + nonce_size + tag_size;  ///< bytes added by encryption

class AesGcm {
 public:
  /// 16, 24 or 32 bytes: AES-128, -192 or -256.
  [[nodiscard]] static bool is_key_size(std::size_t bytes) {
    return bytes == 16 || bytes == 24 || bytes == 32;
  }

  /// `key` must have one of these sizes.
  explicit AesGcm(Secret key);
  ~AesGcm();
  AesGcm(AesGcm&&) noexcept;
  AesGcm& operator=(AesGcm&&) noexcept;

  [[nodiscard]] std::string_view key() const noexcept { return key_.reveal(); }

  /// Encrypts `plain` and appends the payload to `out`, in version 1. `additional_data` is authenticated but
  /// not contained: the same must be given to open().
  void seal(std::string_view plain, std::string_view additional_data, Random& random, Bytes& out);
  /// nullopt when the payload was not encrypted with this key or was changed. Also accepts version 0, whose
  /// plaintext is padded.
  [[nodiscard]] std::optional<Bytes> open(std::string_view payload, std::string_view additional_data);

 private:
  struct Contexts;
  Secret key_;
  std::unique_ptr<Contexts> contexts_;
};

/// The nonce of a payload of at least `sealed_overhead` bytes.
[[nodiscard]] inline std::string_view nonce_of(std::string_view payload) {
  return payload.substr(1, nonce_size);
}

}  // namespace p2p::gossip
