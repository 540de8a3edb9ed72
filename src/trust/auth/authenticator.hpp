// Authenticator: authenticates requests by their bearer token, and issues tokens.
//
// A token is verified once (auth/jwt.hpp) and then found in a cache until it expires: 60 ns per request
// instead of a signature check. Tokens between nodes are separate: each is signed for one
// request to one node, with an audience of its own, is never cached, and expires after half a minute.
//
// Threads:  one at a time; each loop has its own authenticator.
// Lifetime: `random` must outlive it.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "auth/access_table.hpp"
#include "auth/jwt.hpp"
#include "auth/key_ring.hpp"
#include "auth/token_cache.hpp"
#include "base/secrets/random.hpp"
#include "model/caller.hpp"

namespace p2p {

/// The claims of a new token.
struct TokenGrant {
  std::string subject;
  Role role = Role::none;
  std::vector<Scope> scopes{};  ///< empty: the whole role
  std::string amr{};            ///< "local", "token"
  std::chrono::seconds lifetime{24 * 3600};
  std::string issued_by{};               ///< who requested it with a token or key of their own; not a claim
  std::vector<std::string> ancestors{};  ///< as in TokenOrigin
  std::int64_t user_id = 0;              ///< as in Caller
  std::optional<WallTime> login_ends{};  ///< as in TokenOrigin
};

struct IssuedToken {
  std::string text;
  std::string jti;
  WallTime expires{};
};

/// A request from one node to another, as both sides see it. The token sent with it is valid for this request
/// only: its audience is one instance of one node, and its claim `req` is the hash of the request. So a token
/// intercepted by a host that has taken over the node's address is useless elsewhere.
struct PeerRequest {
  std::string_view method;  ///< "POST"
  std::string_view target;  ///< "/peer/drain", exactly as in the request
  std::string_view body;

  /// base64url(SHA-256(method " " target "\n" body))
  [[nodiscard]] std::string hash() const;
};

/// The audience of such a token: a node and its current instance (its tag `inst`).
[[nodiscard]] std::string peer_audience(std::string_view node_id, std::string_view inst);

class Authenticator {
 public:
  Authenticator(KeyRing keys, std::string_view cluster_id, Random& random);

  /// The caller, or unauthenticated with the reason: "expired 34 s ago", "revoked", ...
  [[nodiscard]] Result<CallerPtr> authenticate(std::string_view token, WallTime now);

  /// From now on uses this table: its keys verify tokens as well, and what it revokes is refused, also if it was
  /// accepted before.
  [[nodiscard]] Result<void> use(AccessTablePtr table);

  /// Signs with other keys from now on.
  [[nodiscard]] Result<void> replace_keys(KeyRing keys);

  /// A token that is valid from now on. internal when the grant is invalid (no subject, no role, or a
  /// lifetime outside the limits).
  [[nodiscard]] Result<IssuedToken> issue(const TokenGrant& grant, WallTime now);

  /// The node that signed exactly `request` for `audience` (peer_audience), or unauthenticated with the
  /// reason. Replays are detected by the caller, since another loop may have seen the token.
  [[nodiscard]] Result<CallerPtr> authenticate_peer(std::string_view token, const PeerRequest& request,
                                                    std::string_view audience, WallTime now) const;
  /// A token that authenticates one request of `node_id` to `audience`.
  [[nodiscard]] Result<std::string> sign_for_peer(std::string_view node_id, const PeerRequest& request,
                                                  std::string_view audience, WallTime now);

  static constexpr std::chrono::seconds peer_token_lifetime{30};
  /// How long a token of a peer must be remembered to detect a replay: after this time it has expired.
  static constexpr std::chrono::seconds peer_token_memory = peer_token_lifetime + 2 * token_leeway;

  [[nodiscard]] const KeyRing& keys() const noexcept { return keys_; }

 private:
  [[nodiscard]] Result<CallerPtr> verify(std::string_view token, WallTime now);
  [[nodiscard]] TokenRules peer_rules(std::string_view audience) const;

  KeyRing keys_;
  TokenRules rules_;
  Random& random_;
  TokenCache cache_;
  AccessTablePtr table_;  // null in local mode
};

}  // namespace p2p
