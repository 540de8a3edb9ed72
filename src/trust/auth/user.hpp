// User: a row of the access table. It is one of three things:
//
//   a local user   logs in with the keys that invitations have registered, or with an API key
//   an SSO user    logs in at the identity provider. The row has no keys; only coordinators know the logins
//   a group        "group:ops". Nobody logs in as it; it gives its role and rules to the SSO users who are members
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "model/caller.hpp"
#include "model/rule.hpp"

namespace p2p {

/// The enumerators of Role, for field tables.
inline constexpr const char* role_words = "none|viewer|operator|admin|node";
inline constexpr std::string_view group_prefix = "group:";

/// 1 to 64 of a-z, 0-9, '.', '_', '-', '@'; begins with a letter or digit. Tokens, logs and commands show it.
[[nodiscard]] bool is_user_name(std::string_view name) noexcept;
/// `group_prefix` and a user name, together at most 64 characters.
[[nodiscard]] bool is_group_name(std::string_view name) noexcept;
/// 12 hexadecimal digits, like the id of an API key.
[[nodiscard]] std::string login_key_id(std::string_view public_key);

/// For programs that can only send a text. The coordinator exchanges it for a token.
struct ApiKey {
  std::string id;           ///< 12 hexadecimal digits; no secret
  std::string secret_hash;  ///< hexadecimal SHA-256
  std::optional<WallTime> expires;
  std::uint64_t added = 0;   ///< the version of the table that added it; 0: an earlier release did
  std::string created_by{};  ///< empty: an earlier release has not recorded it
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// What is known about a login key. Those of earlier releases have no such row.
struct Device {
  static constexpr std::size_t max_name = 64;

  std::string id{};    ///< login_key_id
  std::string name{};  ///< as the client has called itself
  WallTime added{};
  std::string invited_by{};
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// What ties a user or group to the identity provider.
struct SsoAccount {
  static constexpr std::size_t max_claim_value = 256;

  std::string claim_value{};  ///< the provider's name for it; empty: the same as ours
  // Only of users:
  std::string identity{};             ///< a digest of the issuer and `sub`; empty until the first login
  Role own_role = Role::none;         ///< what the user has without any group
  std::vector<std::string> groups{};  ///< those of the last login that the cluster names, sorted
  /// While the user's epoch is `kept_in_epoch`, the logins of `login_epoch` remain valid. See AccessTable::end_work_of.
  std::uint64_t login_epoch = 0, kept_in_epoch = 0;
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// The version of the table that last set a role or claim value. A merge compares it with the tables' histories.
struct RoleChange {
  std::string writer{};
  std::uint64_t version = 0;
  UnknownMembers unknown{};
  static const DocumentType document;
};

struct User {
  std::string name;
  /// Of an SSO user: the highest of their own and their groups', but at least viewer, which earlier releases require.
  Role role = Role::none;
  WallTime created{};               ///< in whole seconds; tells users of the same name apart
  std::vector<std::string> keys{};  ///< Ed25519 public keys, 32 bytes each: one for each machine of the user
  std::vector<ApiKey> api_keys{};
  std::uint64_t added = 0;   ///< see ApiKey::added
  RowList<Rule> rules{};     ///< the oldest first
  std::string created_by{};  ///< empty: unknown, or the user's own login
  std::vector<Device> devices{};
  std::optional<RoleChange> role_change{};  ///< none: it has the role with which it was added
  std::optional<SsoAccount> sso{};          ///< none: a local user
  UnknownMembers unknown{};

  /// For Caller::user_id.
  [[nodiscard]] std::int64_t id() const {
    return std::chrono::floor<std::chrono::seconds>(created).time_since_epoch().count();
  }
  [[nodiscard]] bool is_group() const noexcept { return name.starts_with(group_prefix); }
  [[nodiscard]] bool is_sso_user() const noexcept { return sso && !is_group(); }
  /// The role that an administrator has given it.
  [[nodiscard]] Role own_role() const noexcept { return is_sso_user() ? sso->own_role : role; }
  void set_own_role(Role given) noexcept { (is_sso_user() ? sso->own_role : role) = given; }
  /// `role`, or none for an SSO user who has neither a group nor a role of their own.
  [[nodiscard]] Role effective_role() const noexcept {
    return is_sso_user() && sso->own_role == Role::none && sso->groups.empty() ? Role::none : role;
  }
  /// What the provider calls this SSO user or group.
  [[nodiscard]] std::string claim_value() const;

  [[nodiscard]] Result<void> validate();
  static const DocumentType document;
};

}  // namespace p2p
