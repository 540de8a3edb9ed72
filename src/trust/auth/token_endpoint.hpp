// POST /auth/token: decides who gets a token, for which subject, with which permissions and lifetime. Pure
// functions: the request body, the caller's credentials and the limits go in; a grant or an error comes out.
// The route in service_layer does the HTTP part, the audit record and `Cache-Control: no-store`.
#pragma once

#include <chrono>

#include "auth/authenticator.hpp"
#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

/// How the client authenticated. A token that was sent is used even if local trust would suffice.
struct TokenCredentials {
  /// The result of Authenticator::authenticate when an Authorization header was sent; otherwise null.
  const Result<CallerPtr>* bearer = nullptr;
  /// The result of check_local_trust.
  Result<void> local_trust = fail(Errc::unauthenticated, "a token is needed");
  /// Who is behind a request with local trust, as the kernel knows it: "alice via sudo".
  std::string local_user{};
};

struct TokenPolicy {
  std::chrono::seconds max_lifetime{24 * 3600};  ///< auth.token_ttl: the default and the maximum
  /// Whether a token gets no token that lives longer or has another subject, also an administrator's. Otherwise a
  /// stolen one could be renewed for ever, and a removed user go on under another name.
  bool tokens_only_narrow = false;
};

/// Errors: unauthenticated (with `hint`), invalid_request ("node_id required"), invalid_params (with
/// `errors`), forbidden (requests more than the client may have).
[[nodiscard]] Result<TokenGrant> decide_grant(const Value& body, const TokenCredentials& credentials,
                                              const TokenPolicy& policy, WallTime now);

/// Whether the token is for one command of this machine: not kept, and named by who runs it. What is done with it is
/// recorded, so its issue need not be.
[[nodiscard]] bool is_for_command(const Value& body, const TokenCredentials& credentials,
                                  const TokenGrant& grant);

/// The `amr` of a caller who has signed with the key of a single sign-on. Its `expires` is the end of that login.
inline constexpr std::string_view sso_amr = "sso";

/// Whether the caller has sent a key of a user, not a token.
[[nodiscard]] bool is_login(const Caller& caller);

/// {"access_token", "token_type", "expires_in", "role", "trust", "subject"}
[[nodiscard]] Value token_response(const TokenGrant& grant, const IssuedToken& token);

}  // namespace p2p
