// Parses the parts of a token, without verifying anything: shape only, no keys.
//
// Rejected: anything but three parts, base64url that is not canonical, more than 8 KiB, invalid JSON,
// repeated members, claims that are missing or of the wrong type, and header members by which the sender
// could choose key or rules (jku, x5u, jwk, x5c, crit, zip, enc, ...).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Views into the token.
struct TokenParts {
  std::string_view header, claims, signature;
  std::string_view signed_text;  ///< header.claims
};

struct TokenHeader {
  std::string alg, typ, kid;
};

/// Times in seconds since 1970, fractions allowed.
struct RawClaims {
  std::string iss, aud, sub, jti, role, amr;
  std::string req;  ///< may be missing
  std::vector<std::string> scopes;
  double iat = 0, nbf = 0, exp = 0;
  std::optional<std::uint64_t> epoch{};  ///< this and the following may be missing
  std::vector<std::string> via{};
  std::optional<std::uint64_t> usr{}, login_exp{};
};

[[nodiscard]] Result<TokenParts> split_token(std::string_view token);
[[nodiscard]] Result<TokenHeader> read_token_header(std::string_view encoded);
[[nodiscard]] Result<RawClaims> read_token_claims(std::string_view encoded);

/// [A-Za-z0-9_-]{1,64}
[[nodiscard]] bool is_kid(std::string_view text) noexcept;

/// A valid `sub`: 1 to 512 bytes without control characters.
[[nodiscard]] bool is_subject(std::string_view text) noexcept;

}  // namespace p2p
