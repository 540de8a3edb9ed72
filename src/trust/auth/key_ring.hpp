// KeyRing: the keys that sign and verify tokens. One key signs; several may verify, so that a key can be
// replaced while tokens of the old one are still in use.
//
// The algorithm belongs to the key; a token's header must match it. So a public key can never be used as an
// HMAC secret, and `none` is never accepted.
//
// It reads no files: key bytes are passed in.
//
// Threads: one at a time; each loop has its own ring.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

class TokenKey {
 public:
  TokenKey() = default;
  TokenKey(const TokenKey&) = delete;
  TokenKey& operator=(const TokenKey&) = delete;
  virtual ~TokenKey() = default;

  [[nodiscard]] virtual std::string_view alg() const noexcept = 0;  ///< "EdDSA", "HS256"
  /// 16 characters of a digest of the public key; for HS256 of an HMAC under the secret, which reveals
  /// nothing of it.
  [[nodiscard]] std::string_view kid() const noexcept { return kid_; }
  /// Whether tokens of this key may have this `typ`. We issue "at+jwt" with EdDSA and "JWT" with HS256.
  [[nodiscard]] virtual bool accepts_type(std::string_view typ) const noexcept = 0;
  /// The encoded header of tokens that we issue with this key. A token whose header equals it needs no
  /// parsing.
  [[nodiscard]] std::string_view header() const noexcept { return header_; }

  /// The raw signature; empty when OpenSSL fails, and for a key that can only verify.
  [[nodiscard]] virtual std::string sign(std::string_view text) const = 0;
  [[nodiscard]] virtual bool verify(std::string_view text, std::string_view signature) const = 0;

 protected:
  void set_id(std::string kid, std::string_view typ);

 private:
  std::string kid_, header_;
};

class KeyRing {
 public:
  /// Signs with the Ed25519 pair of this 32-byte seed.
  [[nodiscard]] static Result<KeyRing> from_seed(const Secret& seed);
  /// Signs with HS256. Weak secrets are invalid_params (auth/secret_check.hpp).
  [[nodiscard]] static Result<KeyRing> from_secret(const Secret& secret);

  /// Also accepts tokens signed with this previous secret.
  [[nodiscard]] Result<void> add_previous_secret(const Secret& secret);

  /// Also accepts tokens signed by others, with these Ed25519 public keys of 32 bytes each; those of an earlier
  /// call are replaced. invalid_params for another length or more than `max_public_keys`: nothing changes.
  [[nodiscard]] Result<void> set_public_keys(const std::vector<std::string>& keys);
  /// Only verifies.
  [[nodiscard]] static Result<KeyRing> from_public_keys(const std::vector<std::string>& keys);

  /// A signer needs two while its key is replaced; a user has one for each of its machines.
  static constexpr std::size_t max_public_keys = 16;

  /// The key that signs new tokens.
  [[nodiscard]] const TokenKey& signing() const noexcept { return *keys_.front(); }
  /// The `kid` of each key, the signing one first.
  [[nodiscard]] std::vector<std::string_view> ids() const;
  /// The key with this `kid`, or null.
  [[nodiscard]] const TokenKey* find(std::string_view kid) const noexcept;
  /// The key whose encoded header equals `encoded`, or null.
  [[nodiscard]] const TokenKey* find_by_header(std::string_view encoded) const noexcept;

  /// The public key of the signing key, 32 bytes; empty with HS256.
  [[nodiscard]] const std::string& public_key() const noexcept { return public_key_; }

 private:
  KeyRing() = default;

  std::vector<std::unique_ptr<TokenKey>> keys_;  // the first one signs; those of set_public_keys are last
  std::size_t public_keys_ = 0;                  // how many of keys_
  std::string public_key_;
};

}  // namespace p2p
