// Decides who a person is in the cluster once the identity provider has vouched for them, and which groups they have.
//
//   const Result<SsoAdmission> admitted = admit_identity(table, person, now);   // edits `table`
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "auth/access_table.hpp"

namespace p2p {

struct SsoIdentity {
  std::string identity;  ///< `identity_of`
  /// In lower case, or why the provider's claim cannot be used. Only a first login needs it.
  Result<std::string> name;
  std::vector<std::string> groups{};  ///< as the provider calls them
};

[[nodiscard]] std::string identity_of(std::string_view issuer, std::string_view sub);

struct SsoAdmission {
  std::string user;
  bool has_changed_table = false;
  /// A known user who has lost their last group. The table must be saved all the same, which ends their work.
  std::optional<Error> refusal{};
};

/// Adds the user or updates their groups. An error leaves `table` unusable; it is forbidden unless a limit was reached.
[[nodiscard]] Result<SsoAdmission> admit_identity(AccessTable& table, const SsoIdentity& person,
                                                  WallTime now);

/// The names of the removed SSO users who cannot log in until they are added again.
[[nodiscard]] std::vector<std::string> blocked_users(const AccessTable& table);

}  // namespace p2p
