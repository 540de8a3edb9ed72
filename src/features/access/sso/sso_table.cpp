#include "access/sso/sso_table.hpp"

#include <algorithm>

#include "auth/base64_key.hpp"
#include "model/documents/coded_field.hpp"

namespace p2p {
namespace {

constexpr std::array sso_provider_fields{
    field<&SsoProvider::issuer>("issuer").required(),
    field<&SsoProvider::client_id>("client_id").required(),
    field<&SsoProvider::client_secret>("client_secret").secret().omit_empty(),
    field<&SsoProvider::ca>("ca").only_in_storage().omit_empty(),
    field<&SsoProvider::urls>("urls", "At which browsers reach the coordinators"),
    field<&SsoProvider::scopes>("scopes", "Requested besides `openid`, `email` and `profile`"),
    field<&SsoProvider::name_claim>("name_claim"),
    field<&SsoProvider::groups_claim>("groups_claim"),
    field<&SsoProvider::updated_by>("updated_by"),
    field<&SsoProvider::updated_at>("updated_at")};

constexpr std::array sso_login_fields{coded_field<Base64Key, &SsoLogin::key>("key").required(),
                                      field<&SsoLogin::user>("user").required(),
                                      field<&SsoLogin::user_id>("user_id").required(),
                                      field<&SsoLogin::epoch>("epoch").required(),
                                      field<&SsoLogin::began>("began").required(),
                                      field<&SsoLogin::ends>("ends").required(),
                                      field<&SsoLogin::device>("device").omit_empty()};

constexpr std::array sso_table_fields{field<&SsoTable::version>("version").required(),
                                      field<&SsoTable::providers>("providers").required(),
                                      field<&SsoTable::logins>("logins").required()};

}  // namespace

constinit const DocumentType SsoProvider::document =
    document_type<SsoProvider>(sso_provider_fields, {.response_name = "SsoProvider"});
constinit const DocumentType SsoLogin::document = document_type<SsoLogin>(sso_login_fields);
constinit const DocumentType SsoTable::document = document_type<SsoTable>(sso_table_fields);

bool SsoLogin::is_valid(const AccessTable& table, const User& owner, WallTime now) const {
  return ends > now && owner.is_sso_user() && owner.name == user && owner.id() == user_id &&
         table.login_epoch(owner) == epoch && !table.has_removed_key(login_key_id(key));
}

const SsoProvider* SsoTable::provider() const {
  const auto found = providers.find(provider_name);
  return found == providers.end() ? nullptr : &found->second;
}

std::vector<std::string> SsoTable::add_login(SsoLogin login, std::string_view replaced,
                                             const AccessTable& table, WallTime now) {
  const User* const owner = table.find_user(login.user);
  std::erase_if(logins, [&](const auto& row) {
    const SsoLogin& other = row.second;
    if (other.user != login.user) return other.ends <= now || other.key == login.key;
    return other.key == replaced || other.key == login.key || owner == nullptr ||
           !other.is_valid(table, *owner, now);
  });
  std::multimap<WallTime, std::string> own;
  for (const auto& [id, other] : logins)
    if (other.user == login.user) own.emplace(other.began, id);
  std::vector<std::string> evicted;
  for (; own.size() >= AccessTable::max_keys; own.erase(own.begin()))
    logins.erase(evicted.emplace_back(own.begin()->second));
  const std::string id = login_key_id(login.key);
  logins[id] = std::move(login);
  return evicted;
}

}  // namespace p2p
