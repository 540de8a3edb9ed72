// What an identity provider sends, in up to three lines: a URL or a JSON document (discovery, claims or a token's header), another
// document (UserInfo or a key set), and a token's payload and signature. No URL can add to a request's head, no made-up token
// passes with a key whose private part is unknown, and whoever is admitted leaves a table that every node can read.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "access/sso/id_token_signature.hpp"
#include "access/sso/oidc_messages.hpp"
#include "auth/unreadable_rows.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

void check_url(const ProviderUrl& url) {
  if ((url.server.host + url.target).find_first_of(" \r\n#") != std::string::npos) std::abort();
  if (url.origin().size() + url.target.size() > ProviderUrl::max_bytes) return;
  const Result<ProviderUrl> again = ProviderUrl::parse(url.origin() + url.target);
  if (!again || again->server != url.server || again->target != url.target) std::abort();
}

void check_discovery(const Value& document, const SsoProvider& provider) {
  const Result<OidcEndpoints> endpoints = OidcEndpoints::read(document, provider);
  if (!endpoints) return;
  for (const ProviderUrl& url :
       {endpoints->token, endpoints->keys, endpoints->user_info.value_or(endpoints->keys)}) {
    check_url(url);
    if (!url.is_https) std::abort();
  }
  if (!authorization_url(provider, *endpoints, {}).starts_with("https://")) std::abort();
}

void check_claims(Value claims, const Value& user_info, const SsoProvider& provider) {
  const WallTime now{std::chrono::seconds(1000)};
  if (!check_id_claims(claims, provider, "N", now)) return;
  (void)is_self_contained(claims, provider);
  (void)add_user_info(claims, user_info);
  const Result<SsoIdentity> person = read_identity(claims, provider);
  AccessTable table;
  table.token_keys = {{std::string(32, 't'), {}}};
  table.gossip_keys = {std::string(32, 'g')};
  table.users.push_back({.name = "group:ops", .role = Role::admin, .sso = SsoAccount()});
  if (!person || !admit_identity(table, *person, now)) return;
  const Result<AccessTable> read = AccessTable::parse(table.serialise().reveal());
  if (!read || !unreadable_rows(*read).empty()) std::abort();
}

void check_token(const std::string& token, const Value& key_set) {
  static const Value own_keys = Value::from_json(
      R"({"keys": [{"kty": "EC", "crv": "P-256", "x": "cMa6bbgatjMUGuKVWVT-N7ObDNVunT32JwbBy33htZU",
                    "y": "1V35tfx6hYd7E4UIZ1x80GB7Oz0j0sXeSw9lXO3km4M"}]})");
  if (!load_cjose() || verified_claims(token, own_keys)) std::abort();
  (void)verified_claims(token, key_set);
}

}  // namespace
}  // namespace p2p

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  if (const Result<ProviderUrl> url = ProviderUrl::parse(rest)) check_url(*url);
  const auto next_line = [&rest] {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    return line;
  };
  const std::string_view first = next_line();
  const Value document = json::parse(first).value_or(Value()),
              second = json::parse(next_line()).value_or(Value());
  if (quoted_from_provider(document).find_first_of("\x1B\r\n") != std::string::npos) std::abort();
  SsoProvider provider{.issuer = "https://id", .client_id = "p2p"};
  check_discovery(document, provider);
  check_claims(document, second, provider);
  provider.groups_claim = "realm.roles";
  check_claims(document, second, provider);
  check_token(base64url(first) + '.' + std::string(rest), second);
  return 0;
}
