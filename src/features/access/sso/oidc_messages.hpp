// What OpenID Connect's authorization code flow sends and receives. oidc_client.hpp makes the requests.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "access/sso/provider_url.hpp"
#include "access/sso/sso_table.hpp"
#include "auth/sso_admission.hpp"
#include "net/http_client/outside_http.hpp"

namespace p2p {

/// From the provider's discovery document.
struct OidcEndpoints {
  std::string authorization{};
  ProviderUrl token{}, keys{};
  std::optional<ProviderUrl> user_info{};
  std::vector<std::string> scopes{};  ///< empty: it does not say
  bool takes_secret_in_form = false;

  /// unavailable, with what is wrong with the document.
  [[nodiscard]] static Result<OidcEndpoints> read(const Value& document, const SsoProvider& provider);
};

/// The secrets of one login.
struct OidcAttempt {
  std::string state{}, nonce{}, verifier{}, redirect_uri{};
};

[[nodiscard]] Result<ProviderUrl> discovery_url(const SsoProvider& provider);
/// The scopes that a login requests, separated by spaces.
[[nodiscard]] std::string scope_text(const SsoProvider& provider, const OidcEndpoints& endpoints);
[[nodiscard]] std::string authorization_url(const SsoProvider& provider, const OidcEndpoints& endpoints,
                                            const OidcAttempt& attempt);
[[nodiscard]] OutsideRequest provider_request(const SsoProvider& provider, const ProviderUrl& url);
[[nodiscard]] OutsideRequest token_request(const SsoProvider& provider, const OidcEndpoints& endpoints,
                                           const OidcAttempt& attempt, std::string_view code);

/// Of a token whose signature is good: checks the issuer, audience, `azp`, times and nonce. unauthenticated.
[[nodiscard]] Result<void> check_id_claims(const Value& claims, const SsoProvider& provider,
                                           std::string_view nonce, WallTime now);
/// Whether the token has all that `read_identity` needs.
[[nodiscard]] bool is_self_contained(const Value& claims, const SsoProvider& provider);
/// Adds the members that the token lacks. unauthenticated if they are about someone else.
[[nodiscard]] Result<void> add_user_info(Value& claims, const Value& user_info);
/// The groups are a name, a list of names, or the keys of an object. forbidden if they are left out or malformed.
[[nodiscard]] Result<SsoIdentity> read_identity(const Value& claims, const SsoProvider& provider);

/// unauthenticated: "the provider's ID token " and `why`.
[[nodiscard]] std::unexpected<Error> refused_token(const std::string& why);
/// For a message: in quotes, shortened, and without control characters.
[[nodiscard]] std::string quoted_from_provider(const Value& value);

}  // namespace p2p
