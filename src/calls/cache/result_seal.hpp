// ResultSeal: protects what a node writes to Redis, where anyone may be reading and writing. Results are encrypted, names
// are keyed digests, and messages are signed.
//
// Where machines join and are removed, encryption and signatures follow the gossip keys, which a removed node does not
// learn. Names depend on the cluster's key alone, so that an invalidation finds a result while those keys change.
//
// Threads: one at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/secrets/digest.hpp"
#include "base/secrets/random.hpp"

namespace p2p {

class ResultSeal {
 public:
  /// `secret` is the cluster's key.
  explicit ResultSeal(std::string_view secret);

  /// The first key seals from now on; the others are accepted as well, while the cluster changes its keys.
  void use_gossip_keys(const std::vector<std::string>& keys);

  /// 32 hexadecimal digits, from which nobody without the key can tell or guess `text`.
  [[nodiscard]] std::string name_of(std::string_view text) const;

  /// The result can be decrypted only with the same `place`. Its size shows that of `plain` in steps of 256 bytes.
  [[nodiscard]] std::string encrypt(std::string plain, std::string_view place, Random& random) const;
  /// None unless a node of this cluster has encrypted exactly these bytes for `place`.
  [[nodiscard]] std::optional<std::string> decrypt(std::string_view sealed, std::string_view place) const;

  [[nodiscard]] Digest sign(std::string_view text) const { return keys_.front().signing(text); }
  [[nodiscard]] bool is_signed(std::string_view signature, std::string_view text) const;

 private:
  struct Keys {
    explicit Keys(std::string_view secret);
    Hmac signing;
    Hmac encryption;  // turns the salt of a value into its key
  };

  std::string secret_;  // derived from the cluster's key
  Hmac naming_;
  std::vector<Keys> keys_;
};

}  // namespace p2p
