// EnrolmentToken: a secret for a first contact with the cluster, as one text that people copy.
//
//   p2pj1.<id>.<secret>.<hash of the CA's public key>    join token: a machine becomes a worker
//   p2pc1.<id>.<secret>.<hash of the CA's public key>    claim token: the first administrator logs in
//
// Who has one compares the hash with the CA of the server (public_key_hash) before sending anything. So the
// secret reaches nobody but the cluster that issued it, and nothing is trusted on first use.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

struct EnrolmentToken {
  enum class Purpose : std::uint8_t { join, claim };

  Purpose purpose = Purpose::join;
  std::string id;           ///< 12 hexadecimal digits; no secret: lists and logs show it
  Secret secret;            ///< 22 characters of base64url: 128 random bits
  std::string ca_key_hash;  ///< 43 characters of base64url

  [[nodiscard]] static EnrolmentToken make(Purpose purpose, std::string ca_key_hash, Random& random);
  [[nodiscard]] Secret text() const;
  /// Strict: what is accepted is exactly what `text` writes, so callers remove white space around it.
  /// Otherwise invalid_params, without the text.
  [[nodiscard]] static Result<EnrolmentToken> parse(std::string_view text);
};

[[nodiscard]] std::string_view purpose_name(EnrolmentToken::Purpose purpose) noexcept;  ///< "join", "claim"

}  // namespace p2p
