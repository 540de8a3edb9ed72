#include "access/sso/oidc_client.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/sso/id_token_signature.hpp"
#include "base/json/json.hpp"
#include "base/text/percent_encoding.hpp"
#include "base/threads/pool_job.hpp"
#include "config/dial_out.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes endpoints_lifetime{1};

std::unexpected<Error> provider_failure(Errc code, const std::string& text) {
  return fail(code, text, Value{{"reason", "provider"}});
}

std::unexpected<Error> too_many_logins() {
  return fail(Errc::unavailable,
              "too many logins are waiting for the identity provider; try again in a moment",
              Value{{"reason", "provider"}, {"retry_after", 1}});
}

/// What an OAuth error response says. A provider may repeat what it was sent.
std::string error_of_provider(const Value& body, const std::vector<std::string>& secrets) {
  if (!body["error"].is_string()) return {};
  std::string text = body["error"].as_string();
  if (body["error_description"].is_string()) text += ": " + body["error_description"].as_string();
  const auto is_repeated = [&text](const std::string& secret) {
    return !secret.empty() && (text.contains(secret) || text.contains(percent_encoded(secret)));
  };
  if (std::ranges::any_of(secrets, is_repeated)) text = body["error"].as_string();
  if (std::ranges::any_of(secrets, is_repeated)) return {};
  const bool is_about_client =
      body["error"] == Value("invalid_client") || body["error"] == Value("unauthorized_client");
  return fmt::format(" ({}){}", quoted_from_provider(text),
                     is_about_client ? "; an administrator must check the client's id and secret, and that a "
                                       "client with a secret may use client_secret_basic"
                                     : "");
}

Result<Value> object_in_response(const Result<OutsideResponse>& response, const char* what,
                                 const std::vector<std::string>& secrets) {
  const std::string failed = fmt::format("cannot get the {} from the identity provider: ", what);
  if (!response) return provider_failure(Errc::unavailable, failed + response.error().message());
  Value body = json::parse(response->body).value_or(Value());
  if (response->status / 100 == 3)
    return provider_failure(Errc::unavailable,
                            fmt::format("{}HTTP status {}; redirects are not followed, so check --issuer, "
                                        "and let the provider or its proxy respond at that address",
                                        failed, response->status));
  if (response->status != 200) {
    const bool is_refusal =
        response->status / 100 == 4 && response->status != 429 && body["error"].is_string();
    return provider_failure(
        is_refusal ? Errc::unauthenticated : Errc::unavailable,
        fmt::format("{}HTTP status {}{}", failed, response->status, error_of_provider(body, secrets)));
  }
  if (response->is_cut)
    return provider_failure(Errc::unavailable, failed + "its response is incomplete, or longer than 1 MiB");
  if (response->body.starts_with("eyJ"))  // {" in Base64
    return provider_failure(Errc::unavailable, failed +
                                                   "its response is a JWT; an administrator must turn off "
                                                   "signing and encryption of this response at the provider");
  if (!body.is_object())
    return provider_failure(Errc::unavailable, failed + "its response is not a JSON object");
  return body;
}

/// So that it cannot end the header in which it is sent.
bool is_bearer_text(const Value& token) {
  return token.is_string() && !token.as_string().empty() &&
         std::ranges::all_of(token.as_string(), [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace

struct OidcClient::Redemption {
  SsoProvider provider;
  OidcEndpoints endpoints;
  std::string nonce;
  AccessDone<Value> done;
  Value tokens{};
};

void OidcClient::fetch(OutsideRequest request, const char* what, std::vector<std::string> secrets,
                       AccessDone<Value> done) {
  if (requests_ >= max_waiting) return done(too_many_logins());
  const Result<ProxyRules> proxies = request.is_https ? configured_proxy_rules(node_.config) : ProxyRules();
  if (!proxies) return done(provider_failure(Errc::unavailable, proxies.error().message()));
  request.proxies = *proxies;
  ++requests_;
  http_.send(std::move(request), [this, what, secrets = std::move(secrets),
                                  done = std::move(done)](const Result<OutsideResponse>& response) mutable {
    --requests_;
    done(object_in_response(response, what, secrets));
  });
}

void OidcClient::discover(const SsoProvider& provider, AccessDone<OidcEndpoints> done) {
  const Result<ProviderUrl> url = discovery_url(provider);
  if (!url) return done(fail(url.error()));
  fetch(provider_request(provider, *url), "discovery document", {},
        [provider, done = std::move(done)](const Result<Value>& document) mutable {
          if (!document) return done(provider_failure(Errc::unavailable, document.error().message()));
          done(OidcEndpoints::read(*document, provider));
        });
}

void OidcClient::check(const SsoProvider& provider, AccessDone<void> done) {
  run_on_pool(node_.loop, alive_, &load_cjose,
              [this, provider, done = std::move(done)](const Result<void>& loaded) mutable {
                if (!loaded) return done(loaded);
                discover(provider, [this, provider,
                                    done = std::move(done)](const Result<OidcEndpoints>& found) mutable {
                  if (!found) return done(fail(found.error()));
                  // They may be on another host, which a firewall blocks.
                  fetch(provider_request(provider, found->keys), "signing keys", {},
                        [done = std::move(done)](const Result<Value>& keys) mutable {
                          if (!keys) return done(provider_failure(Errc::unavailable, keys.error().message()));
                          done({});
                        });
                });
              });
}

void OidcClient::endpoints(const SsoProvider& provider, AccessDone<OidcEndpoints> done) {
  const bool is_same =
      discovery_ && discovery_->provider.issuer == provider.issuer && discovery_->provider.ca == provider.ca;
  if (is_same && discovery_->endpoints && node_.clock.now() < discovery_->until)
    return done(*discovery_->endpoints);
  if (is_same && !discovery_->waiting.empty()) {
    if (discovery_->waiting.size() >= max_waiting) return done(too_many_logins());
    return discovery_->waiting.push_back(std::move(done));
  }
  discovery_ = std::make_shared<Discovery>(provider);
  discovery_->waiting.push_back(std::move(done));
  discover(provider, [this, asked = discovery_](const Result<OidcEndpoints>& found) {
    if (found) asked->endpoints = *found;
    asked->until = node_.clock.now() + endpoints_lifetime;
    for (AccessDone<OidcEndpoints>& waiting : std::exchange(asked->waiting, {})) waiting(found);
  });
}

void OidcClient::redeem(const SsoProvider& provider, const OidcEndpoints& endpoints,
                        const OidcAttempt& attempt, const std::string& code, AccessDone<Value> done) {
  const auto redemption = std::make_shared<Redemption>(provider, endpoints, attempt.nonce, std::move(done));
  OutsideRequest request = token_request(provider, endpoints, attempt, code);
  std::vector<std::string> secrets{code, provider.client_secret};
  if (const std::size_t basic = request.headers.find("Basic "); basic != std::string::npos)
    secrets.push_back(request.headers.substr(basic + 6, request.headers.find('\r', basic) - basic - 6));
  fetch(std::move(request), "ID token", std::move(secrets), [this, redemption](Result<Value> tokens) {
    if (!tokens) return redemption->done(std::move(tokens));
    if (!(*tokens)["id_token"].is_string())
      return redemption->done(refused_token("is missing from its response"));
    redemption->tokens = *std::move(tokens);
    verify(redemption);
  });
}

void OidcClient::verify(const RedemptionPtr& redemption) {
  fetch(provider_request(redemption->provider, redemption->endpoints.keys), "signing keys", {},
        [this, redemption](const Result<Value>& keys) {
          if (!keys) return redemption->done(keys);
          run_on_pool(
              node_.loop, alive_,
              [token = redemption->tokens["id_token"].as_string(), key_set = *keys] {
                return verified_claims(token, key_set);
              },
              [this, redemption](Result<Value> claims) {
                if (!claims && claims.error().code() == Errc::unavailable)  // it lacks the library
                  return redemption->done(fail(Errc::unavailable,
                                               node_.facts.node_id + ": " + claims.error().message(),
                                               claims.error().detail()));
                if (!claims) return redemption->done(std::move(claims));
                if (auto valid =
                        check_id_claims(*claims, redemption->provider, redemption->nonce, node_.clock.wall());
                    !valid)
                  return redemption->done(fail(valid.error()));
                complete(redemption, *std::move(claims));
              });
        });
}

/// Groups that are missing because of an outage would be taken for lost ones, so the login fails then.
void OidcClient::complete(const RedemptionPtr& redemption, Value claims) {
  const Value& access_token = redemption->tokens["access_token"];
  const std::optional<ProviderUrl>& url = redemption->endpoints.user_info;
  if (!url) return redemption->done(std::move(claims));
  auto add = [redemption, claims = std::move(claims)](const Result<Value>& user_info) mutable {
    if (!user_info && !is_self_contained(claims, redemption->provider)) return redemption->done(user_info);
    if (auto added = user_info ? add_user_info(claims, *user_info) : Result<void>(); !added)
      return redemption->done(fail(added.error()));
    redemption->done(std::move(claims));
  };
  if (!is_bearer_text(access_token))
    return add(provider_failure(Errc::unavailable,
                                "the identity provider has sent no access token for its UserInfo"));
  OutsideRequest request = provider_request(redemption->provider, *url);
  request.headers += "Authorization: Bearer " + access_token.as_string() + "\r\n";
  fetch(std::move(request), "UserInfo", {access_token.as_string()}, std::move(add));
}

}  // namespace p2p
