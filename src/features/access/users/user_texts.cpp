#include "access/users/user_texts.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "access/users/access_control.hpp"
#include "auth/sso_admission.hpp"
#include "model/definition_digest.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

std::string digest_of_user(const User& user) {
  Value definition =
      Value::array({user.id(), role_name(user.own_role()), user.sso ? Value(user.claim_value()) : Value()});
  for (const Rule& rule : user.rules)
    if (!rule.expires) definition.push_back(rule.id);
  return definition_digest(definition);
}

UserRow user_row(const AccessControl& control, const AccessTable& table, const User& user) {
  UserRow row{.name = user.name,
              .role = user.effective_role(),
              .created = user.created,
              .created_by = user.created_by,
              .devices = control.devices_of(user)};
  row.keys = row.devices.size();
  row.digest = digest_of_user(user);
  for (const ApiKey& key : user.api_keys) row.api_keys.push_back({key.id, key.expires, key.created_by});
  if (!user.sso) return row;
  row.kind = user.is_group() ? UserRow::Kind::group : UserRow::Kind::sso;
  row.claim_value = user.claim_value();
  if (user.is_group()) return row;
  row.own_role = user.own_role();
  row.has_logged_in = !user.sso->identity.empty();
  row.groups = user.sso->groups;
  row.warnings = excess_rule_warnings(table, user);
  return row;
}

bool is_unexpired(const std::optional<WallTime>& expires, WallTime now) { return !expires || *expires > now; }

std::vector<std::string> groups_above_own_role(const AccessTable& table, const User& user) {
  std::vector<std::string> names;
  for (const std::string& name : user.sso->groups)
    if (const User* const group = table.find_user(name); group != nullptr && group->role > user.own_role())
      names.push_back(name);
  return names;
}

bool is_any_actor(std::string_view actor, const std::vector<std::string>& users) {
  return std::ranges::any_of(users, [actor](const std::string& user) { return is_actor(actor, user); });
}

/// The user, and all under whose names they can have acted with API keys that they created.
std::vector<std::string> names_used_by(const AccessTable& table, const std::string& user) {
  std::vector<std::string> names{user};
  for (std::size_t next = 0; next < names.size(); ++next)
    for (const User& other : table.users)
      if (std::ranges::any_of(other.api_keys,
                              [&](const ApiKey& key) { return is_actor(key.created_by, names[next]); }) &&
          std::ranges::count(names, other.name) == 0)
        names.push_back(other.name);
  return names;
}

}  // namespace

UserList describe_users(const AccessControl& control) {
  const AccessTablePtr table = control.table();
  UserList list{.blocked = blocked_users(*table)};
  std::map<std::string, std::vector<std::string>> members;
  for (const User& user : table->users)
    for (const std::string& group : list.users.emplace_back(user_row(control, *table, user)).groups)
      members[group].push_back(user.name);
  for (UserRow& row : list.users)
    if (row.kind == UserRow::Kind::group) row.members = members[row.name];
  std::set<std::string> removed;
  for (const AccessTable::RemovedUser& user : table->removed_users) removed.insert(user.name);
  for (const User& user : table->users) removed.erase(user.name);
  list.removed.assign(removed.begin(), removed.end());
  return list;
}

std::string user_digest(const AccessTable& table, std::string_view name) {
  const User* const user = table.find_user(name);
  return user == nullptr ? std::string(absent_digest) : digest_of_user(*user);
}

std::vector<std::string> excess_rule_warnings(const AccessTable& table, const User& user) {
  const std::size_t count = table.rules_of(user).size();
  if (count <= TokenOrigin::max_rules) return {};
  return {
      fmt::format("{} has {} rules with those of their groups, and only the first {} apply; 'p2p_admin allow "
                  "ls' shows which",
                  user.name, count, TokenOrigin::max_rules)};
}

bool can_administrator_log_in(const AccessTable& table, bool has_provider) {
  return std::ranges::any_of(table.users, [has_provider](const User& user) {
    return user.role == Role::admin &&
           (!user.keys.empty() || (has_provider && user.is_sso_user() && !user.sso->identity.empty()));
  });
}

void describe_consequences(const AccessTable& before, const AccessTable& after, bool has_provider,
                           AccessChange& change) {
  for (const User& user : after.users)
    if (!user.is_group() && before.subject_epoch(user.name) != after.subject_epoch(user.name))
      change.ended_work.push_back(user.name);
  if (const User* const user = after.find_user(change.name)) {
    change.role = user->effective_role();
    if (user->is_sso_user() && user->own_role() != Role::none && user->role > user->own_role())
      change.warnings.push_back(
          fmt::format("{} keeps the role {} through {}; change the membership at the provider", user->name,
                      role_name(user->role), names_text(groups_above_own_role(after, *user))));
    if (user->is_sso_user() && !user->sso->groups.empty() && change.role > change.old_role)
      change.warnings.push_back(
          fmt::format("{0} keeps this role even after leaving all groups at the provider; to end that: "
                      "p2p_admin user set {0} --role none",
                      user->name));
  }
  const bool has_lost_one = change.old_role == Role::admin && change.role != Role::admin;
  if (!can_administrator_log_in(after, has_provider) &&
      (has_lost_one || can_administrator_log_in(before, has_provider)))
    change.warnings.emplace_back(no_administrator_warning);
}

std::vector<LeftBehind> access_left_by(const AccessTable& table, const std::string& user, WallTime now) {
  const std::vector<std::string> actors = names_used_by(table, user);
  const auto is_theirs = [&actors](const std::string& actor) { return is_any_actor(actor, actors); };
  std::vector<LeftBehind> all;
  for (const User& other : table.users) {
    if (other.name == user) continue;
    const std::string holder = fmt::format("{} ({})", other.name, role_name(other.effective_role()));
    for (const ApiKey& key : other.api_keys)
      if (is_theirs(key.created_by) && is_unexpired(key.expires, now))
        all.push_back({"API key", key.id + " of " + holder, "p2p_admin token revoke " + key.id});
    for (const Device& device : other.devices)
      if (is_theirs(device.invited_by))
        all.push_back({"invited device", device.id + " of " + holder, "p2p_admin token revoke " + device.id});
    if (is_theirs(other.created_by))
      all.push_back({other.is_group() ? "group" : "user", holder, "p2p_admin user rm " + other.name});
    for (const Rule& rule : other.rules)
      if (is_theirs(rule.created_by) && is_unexpired(rule.expires, now))
        all.push_back({"rule", fmt::format("{} of {}: {}", rule.id, other.name, rule.action),
                       "p2p_admin allow rm " + rule.id});
  }
  return all;
}

std::vector<std::string> unattributed_key_warnings(const AccessTable& table, const std::string& user,
                                                   WallTime now) {
  std::vector<std::string> holders;
  for (const User& other : table.users)
    if (other.name != user && std::ranges::any_of(other.api_keys, [now](const ApiKey& key) {
          return key.created_by.empty() && is_unexpired(key.expires, now);
        }))
      holders.push_back(other.name);
  if (holders.empty()) return {};
  return {
      fmt::format("an earlier release has not recorded who created API keys of {}; to check: p2p_admin audit "
                  "--user {} --action user.add",
                  names_text(holders, all_names), user)};
}

}  // namespace p2p
