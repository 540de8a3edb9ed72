// AccessTable: changes of roles and memberships, and the work that ends with them.
#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

Result<void> end_work_of_all(AccessTable& table, const std::vector<std::string>& names, WallTime now) {
  for (const std::string& name : names)
    if (auto ended = table.end_work_of(name, now); !ended) return ended;
  return {};
}

/// Completes a change of `user`, who had the role `before`. `has_lost_group`: their work ends in any case.
Result<void> settle_rights(AccessTable& table, const User& user, Role before, bool has_lost_group,
                           WallTime now) {
  std::vector<std::string> lowered = table.follow_groups();
  const bool has_fewer_rights = has_lost_group || user.effective_role() < before;
  if (has_fewer_rights && !user.is_group() && std::ranges::count(lowered, user.name) == 0)
    lowered.push_back(user.name);
  return end_work_of_all(table, lowered, now);
}

}  // namespace

std::vector<const Rule*> AccessTable::rules_of(const User& user) const {
  std::vector<const Rule*> all;
  for (const Rule& rule : user.rules) all.push_back(&rule);
  if (!user.is_sso_user()) return all;
  for (const std::string& name : user.sso->groups)
    if (const User* const group = find_user(name))
      for (const Rule& rule : group->rules) all.push_back(&rule);
  return all;
}

std::uint64_t AccessTable::login_epoch(const User& user) const noexcept {
  const std::uint64_t current = subject_epoch(user.name);
  return user.sso && current != 0 && current == user.sso->kept_in_epoch ? user.sso->login_epoch : current;
}

bool AccessTable::uses_sso() const noexcept {
  const auto has_account = [](const auto& row) { return row.sso.has_value(); };
  return std::ranges::any_of(users, has_account) || std::ranges::any_of(removed_users, has_account);
}

Result<void> AccessTable::end_work_of(const std::string& name, WallTime now) {
  User* const user = find_user(name);
  if (user == nullptr) return no_such_user(name);
  const std::uint64_t of_logins = login_epoch(*user);
  if (auto revoked = revoke_subject(name, now); !revoked) return revoked;
  if (user->sso && user->effective_role() != Role::none) {
    user->sso->login_epoch = of_logins;
    user->sso->kept_in_epoch = subject_epoch(name);
  }
  return {};
}

Result<void> AccessTable::remove_login_key(const std::string& user, const std::string& id, WallTime now) {
  User* const found = find_user(user);
  if (found == nullptr) return no_such_user(user);
  std::erase_if(found->keys, [&id](const std::string& key) { return login_key_id(key) == id; });
  std::erase_if(found->devices, [&id](const Device& device) { return device.id == id; });
  removed_api_keys.push_back({id});
  return end_work_of(user, now);
}

std::vector<std::string> AccessTable::follow_groups() {
  std::map<std::string_view, Role> group_roles;
  for (const User& group : users)
    if (group.is_group()) group_roles.emplace(group.name, group.role);
  std::vector<std::string> lowered;
  for (User& user : users) {
    if (!user.is_sso_user()) continue;
    const auto lost =
        std::erase_if(user.sso->groups, [&](const std::string& name) { return !group_roles.contains(name); });
    Role role = std::max(Role::viewer, user.sso->own_role);
    for (const std::string& name : user.sso->groups) role = std::max(role, group_roles.at(name));
    if (std::exchange(user.role, role) > role || lost > 0) lowered.push_back(user.name);
  }
  return lowered;
}

Result<void> AccessTable::set_role(const std::string& name, Role role, WallTime now) {
  User* const user = find_user(name);
  if (user == nullptr) return no_such_user(name);
  if (role == Role::node || (role == Role::none && !user->is_sso_user()))
    return fail(Errc::invalid_params,
                "role: expected viewer, operator or admin; only an SSO user can have none");
  const Role before = user->effective_role();
  user->set_own_role(role);
  // Also if the role is the same: after a restore, another node may have a change that this one overrules.
  user->role_change = RoleChange{std::string(last_writer()), version};
  return settle_rights(*this, *user, before, false, now);
}

Result<void> AccessTable::set_claim_value(const std::string& name, const std::string& value, WallTime now) {
  User* const user = find_user(name);
  if (user == nullptr) return no_such_user(name);
  if (!user->sso)
    return fail(Errc::invalid_params,
                "--claim-value: " + name + " is a local user; it is for groups and SSO users");
  const std::string before = user->claim_value();
  user->sso->claim_value = user->is_group() ? value : lower_case(value);
  if (!user->is_group()) {
    for (const User& other : users)
      if (&other != user && other.is_sso_user() && other.claim_value() == user->claim_value())
        return fail(Errc::conflict,
                    fmt::format("{} already stands for this name at the provider", other.name));
    // Only a first login looks at the claim value.
    if (user->sso->identity.empty() || user->claim_value() == before) return {};
    return fail(
        Errc::conflict, name + " has logged in, and that account would keep its access under any claim value",
        Value{{"hint", fmt::format("to admit another account, run 'p2p_admin user rm {0}' and 'p2p_admin "
                                   "user add {0} --sso --claim-value TEXT', and add the rules again",
                                   name)}});
  }
  if (user->claim_value() == before) return {};
  std::vector<std::string> members;
  for (User& member : users)
    if (member.is_sso_user() && std::erase(member.sso->groups, name) > 0) members.push_back(member.name);
  (void)follow_groups();  // it names only some of the members
  return end_work_of_all(*this, members, now);
}

Result<void> AccessTable::set_groups(const std::string& name, std::vector<std::string> groups, WallTime now) {
  User* const user = find_user(name);
  if (user == nullptr || !user->is_sso_user()) return no_such_user(name);
  std::ranges::sort(groups);
  const Role before = user->effective_role();
  const bool has_lost_group = !std::ranges::includes(groups, user->sso->groups);
  user->sso->groups = std::move(groups);
  return settle_rights(*this, *user, before, has_lost_group, now);
}

Result<void> AccessTable::end_sso_logins(WallTime now) {
  for (User& user : users) {
    if (!user.is_sso_user() || user.sso->identity.empty()) continue;
    user.sso->groups.clear();
    if (auto revoked = revoke_subject(user.name, now); !revoked) return revoked;
  }
  (void)follow_groups();
  return {};
}

}  // namespace p2p
