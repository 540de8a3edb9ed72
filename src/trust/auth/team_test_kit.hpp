// For tests: the access table of a team, changed as a coordinator changes it.
#pragma once

#include <functional>

#include <gtest/gtest.h>

#include "auth/access_merge.hpp"
#include "auth/sso_admission.hpp"
#include "base/json/json.hpp"

namespace p2p::test_team {

inline constexpr WallTime team_day{std::chrono::seconds(1'766'000'000)};
inline const std::string laptop_key(32, 'l'), phone_key(32, 'p');

using Edit = std::function<Result<void>(AccessTable&)>;

/// The table after one version for each edit, by this start of the coordinator, as other nodes read it.
inline AccessTable after(AccessTable table, const std::string& writer, const std::vector<Edit>& edits) {
  for (const Edit& edit : edits) {
    table.begin_version(writer);
    const Result<void> edited = edit(table);
    EXPECT_TRUE(edited) << edited.error().message();
    table.drop_expired(team_day);
    table = AccessTable::parse(table.serialise().reveal()).value();
  }
  return table;
}

/// `sub`: the same as the name, unless it is given.
inline SsoIdentity person(const std::string& name, std::vector<std::string> groups,
                          const std::string& sub = "") {
  return {identity_of("https://id.example.com", sub.empty() ? name : sub), name, std::move(groups)};
}

inline Edit login_of(const SsoIdentity& who) {
  return [who](AccessTable& table) -> Result<void> {
    const Result<SsoAdmission> admitted = admit_identity(table, who, team_day);
    if (!admitted) return fail(admitted.error());
    return {};
  };
}

/// A group, or an SSO user who has not logged in yet.
inline Edit sso_row(const std::string& name, Role role, const std::string& claim_value = "") {
  return [=](AccessTable& table) {
    const SsoAccount account{.claim_value = claim_value, .own_role = is_group_name(name) ? Role::none : role};
    return table.add_user({.name = name, .role = role, .created = team_day, .sso = account});
  };
}

inline Edit role_for(const std::string& name, Role role) {
  return [=](AccessTable& table) { return table.set_role(name, role, team_day); };
}

inline Edit removal_of(const std::string& name) {
  return [=](AccessTable& table) { return table.remove_user(name, team_day); };
}

inline Edit loss_of_laptop() {
  return [](AccessTable& table) { return table.remove_login_key("bob", login_key_id(laptop_key), team_day); };
}

/// A change that concerns nobody, so that a restored table diverges.
inline Edit unrelated_change() {
  return [](AccessTable& table) { return table.revoke_token("00000000", team_day); };
}

/// bob is a local operator with two devices. alice has logged in as a member of group:ops, whose role is operator.
/// group:root, with the role admin, has no members.
inline AccessTable team_table() {
  AccessTable table;
  table.token_keys = {{std::string(32, 't'), {}}};
  table.gossip_keys = {std::string(32, 'g')};
  return after(
      table, "first",
      {[](AccessTable& next) { return next.add_user({"bob", Role::operator_, team_day}); },
       [](AccessTable& next) {
         return next.add_key("bob", laptop_key, {.name = "laptop", .added = team_day});
       },
       [](AccessTable& next) { return next.add_key("bob", phone_key, {.name = "phone", .added = team_day}); },
       sso_row("group:ops", Role::operator_), sso_row("group:root", Role::admin),
       login_of(person("alice", {"ops"}))});
}

inline Role role_in(const AccessTable& table, const std::string& name) {
  const User* const user = table.find_user(name);
  return user == nullptr ? Role::none : user->effective_role();
}

/// Whether `later` refuses a token that was issued under `earlier`.
inline bool ends_tokens(const AccessTable& later, const AccessTable& earlier, const std::string& name) {
  return later.is_revoked({name, "a-token", team_day, earlier.subject_epoch(name)});
}

/// The same for a login with single sign-on.
inline bool ends_logins(const AccessTable& later, const AccessTable& earlier, const std::string& name) {
  const User* const user = later.find_user(name);
  return user == nullptr || later.login_epoch(*user) != earlier.login_epoch(*earlier.find_user(name));
}

/// The user as whom this person would be admitted, or "refused: REASON".
inline std::string verdict(AccessTable table, const SsoIdentity& who) {
  const Result<SsoAdmission> admitted = admit_identity(table, who, team_day);
  const std::optional<Error> refusal = admitted ? admitted->refusal : admitted.error();
  return refusal ? "refused: " + refusal->detail()["reason"].get<std::string>() : admitted->user;
}

/// Without the members that release 1.3.0 drops when it writes a table.
inline AccessTable rewritten_by_1_3(const AccessTable& table) {
  Value document = json::parse(table.serialise().reveal()).value();
  for (const char* list : {"users", "removed_users"}) {
    Array rows = document[list].as_array();
    for (Value& row : rows)
      std::erase_if(row.make_object(), [](const Member& member) {
        return member.first == "by" || member.first == "devices" || member.first == "role_change" ||
               member.first == "sso";
      });
    document.set(list, std::move(rows));
  }
  std::erase_if(document.make_object(), [](const Member& member) { return member.first == "groups"; });
  return AccessTable::parse(json::dump(document)).value();
}

}  // namespace p2p::test_team
