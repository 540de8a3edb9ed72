// SsoTable: the identity provider's settings and the current logins. Only coordinators have it.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "auth/access_table.hpp"
#include "fleet/table_rows.hpp"
#include "model/documents/document.hpp"

namespace p2p {

struct SsoProvider {
  static constexpr std::size_t max_urls = 16, max_scopes = 16, max_text = 1024,
                               max_ca = std::size_t{512} * 1024;

  std::string issuer{}, client_id{};
  std::string client_secret{};        ///< empty: a public client
  std::string ca{};                   ///< PEM; empty: the CAs that the coordinator's machine trusts
  std::vector<std::string> urls{};    ///< the origins at which browsers reach coordinators
  std::vector<std::string> scopes{};  ///< besides openid, email and profile
  std::string name_claim = "email", groups_claim = "groups";
  std::string updated_by{};
  WallTime updated_at{};
  UnknownMembers unknown{};

  /// Whether a login that began with the one may end with the other.
  [[nodiscard]] bool is_same_client(const SsoProvider& other) const {
    return issuer == other.issuer && client_id == other.client_id;
  }
  static const DocumentType document;
};

struct SsoLogin {
  static constexpr std::chrono::hours lifetime{12};

  std::string key{};  ///< Ed25519 public key, 32 bytes
  std::string user{};
  std::int64_t user_id = 0;
  std::uint64_t epoch = 0;  ///< AccessTable::login_epoch
  WallTime began{}, ends{};
  std::string device{};
  UnknownMembers unknown{};

  [[nodiscard]] bool is_valid(const AccessTable& table, const User& owner, WallTime now) const;
  static const DocumentType document;
};

struct SsoTable {
  /// A login takes about 250 bytes, and the whole table is written for each.
  static constexpr std::size_t max_bytes = std::size_t{2} << 20;
  static constexpr const char* provider_name = "default";

  std::uint64_t version = 0;
  RowMap<SsoProvider> providers{};  ///< none, or `provider_name`
  RowMap<SsoLogin> logins{};        ///< by login_key_id
  UnknownMembers unknown{};

  /// Null: single sign-on is off.
  [[nodiscard]] const SsoProvider* provider() const;
  /// Adds or renews a login. It drops the user's login with the key `replaced`, all that are no longer valid, and the
  /// user's oldest if there are more than AccessTable::max_keys. Returns the ids of those oldest.
  std::vector<std::string> add_login(SsoLogin login, std::string_view replaced, const AccessTable& table,
                                     WallTime now);

  static std::vector<TableRows> rows() {
    return {{.member = "providers", .noun = "provider"}, {.member = "logins", .noun = "login"}};
  }
  static const DocumentType document;
};

}  // namespace p2p
