// JWT: signs and verifies tokens (RFC 7519). Accepted are only EdDSA and HS256, only keys of the ring, and
// one issuer and audience.
//
// `verify_token` checks the shape first, then key and algorithm, then the signature, then the claims. A
// rejected token is unauthenticated with the reason as message ("expired 34 s ago", "not valid yet", "other
// cluster", "unknown key", "bad signature", "malformed token: ..."): plain ASCII without quotes, so that it
// can be sent in a WWW-Authenticate header. The reason never tells whether a subject exists.
//
// Does not: check revocations, cache tokens (auth/token_cache.hpp), read a clock.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/context.hpp>

#include "auth/key_ring.hpp"
#include "base/time/clock.hpp"
#include "model/caller.hpp"

namespace p2p {

/// The claims of a token.
struct TokenClaims {
  std::string subject;
  std::string jti;
  std::string amr;  ///< several are joined by commas
  Role role = Role::none;
  std::vector<Scope> scopes;
  WallTime issued{};
  WallTime not_before{};
  WallTime expires{};
  /// hash of the one request that the token is valid for (auth/authenticator.hpp); empty: any
  std::string request{};
  std::optional<std::uint64_t> epoch{};  ///< this and the next: see model/token_origin.hpp
  std::vector<std::string> ancestors{};
  std::int64_t user_id = 0;              ///< as in Caller
  std::optional<WallTime> login_ends{};  ///< as in TokenOrigin
};

inline constexpr std::chrono::seconds token_leeway{30};

/// The expected issuer and audience, and the limits.
struct TokenRules {
  std::string issuer;                ///< "p2p://<cluster_id>"
  std::string audience = "p2p-api";  ///< both are compared exactly
  std::chrono::seconds leeway =
      token_leeway;  ///< more tolerates less accurate clocks, but accepts expired tokens for longer
  std::chrono::seconds max_lifetime{24 * 3600};  ///< from iat to exp
};

inline constexpr std::size_t max_token_bytes = 8 * 1024;  ///< bytes of a token

[[nodiscard]] Result<TokenClaims> verify_token(std::string_view token, const KeyRing& keys,
                                               const TokenRules& rules, WallTime now);

/// The token's text, times in whole seconds.
[[nodiscard]] Result<std::string> sign_token(const TokenClaims& claims, const KeyRing& keys,
                                             const TokenRules& rules);

}  // namespace p2p
