// TokenOrigin: what a node needs to decide whether an access token has been revoked, without the token itself. It travels
// with its Caller to other nodes, and is saved with jobs and with the join and claim tokens that were requested with it.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"

namespace p2p {

struct TokenOrigin {
  static constexpr std::size_t max_ancestors = 16;  ///< each adds about 50 bytes to a token
  static constexpr std::size_t max_rules = 100;     ///< of one user

  std::string subject;
  std::string id;  ///< the claim `jti`
  WallTime issued{};
  /// The subject's epoch when the token was issued (auth/epoch.hpp). Tokens of earlier releases have none.
  std::optional<std::uint64_t> epoch{};
  /// The ids of the tokens with which this one was obtained, directly or through others.
  std::vector<std::string> ancestors{};
  /// The ids of the rules that have allowed the work. It ends when one of them is removed.
  std::vector<std::string> rules{};
  /// When the single sign-on ends with which the token was obtained. Shells and other channels end then; jobs do not.
  std::optional<WallTime> login_ends{};

  [[nodiscard]] Value to_value() const;
  /// Nothing unless `document` is a valid result of `to_value`.
  [[nodiscard]] static std::optional<TokenOrigin> read(const Value& document);
};

[[nodiscard]] inline bool has_login_ended(const std::optional<TokenOrigin>& credential,
                                          WallTime now) noexcept {
  return credential && credential->login_ends && *credential->login_ends <= now;
}

}  // namespace p2p
