// Digests and encodings of bytes: SHA-256, HMAC-SHA256, hexadecimal, base64url (RFC 4648, section 5).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace p2p {

using Digest = std::array<unsigned char, 32>;

[[nodiscard]] Digest sha256(std::string_view bytes);
[[nodiscard]] inline std::string_view as_text(const Digest& digest) {
  return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

/// SHA-256 of several pieces: `Sha256 sum; sum.add(a); sum.add(b); sum.finish();`
class Sha256 {
 public:
  Sha256();
  ~Sha256();
  Sha256(const Sha256&) = delete;
  Sha256& operator=(const Sha256&) = delete;
  Sha256& add(std::string_view bytes);
  [[nodiscard]] Digest finish();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

/// HMAC-SHA256 (RFC 2104) with one key, which is prepared once: each use costs 0.4 us. Threads: one at a
/// time.
class Hmac {
 public:
  explicit Hmac(std::string_view key);
  ~Hmac();
  Hmac(Hmac&&) noexcept;
  Hmac& operator=(Hmac&&) noexcept;
  [[nodiscard]] Digest operator()(std::string_view bytes) const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

/// HKDF-SHA256 (RFC 5869) with no salt: 32 bytes for this `label`.
[[nodiscard]] Digest hkdf_sha256(std::string_view key, std::string_view label);

[[nodiscard]] std::string hex(std::string_view bytes);

/// Without padding.
[[nodiscard]] std::string base64url(std::string_view bytes);
/// Strict: no padding, no white space, unused bits zero. Otherwise nothing.
[[nodiscard]] std::optional<std::string> from_base64url(std::string_view text);

}  // namespace p2p
