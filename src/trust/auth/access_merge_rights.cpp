#include "auth/access_merge_rights.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace p2p {
namespace {

bool has_role_change(const AccessTable& table, const User& user) {
  return !user.role_change || table.version_of(user.role_change->writer) >= user.role_change->version;
}

/// The row whose role is the later one; null if neither is.
const User* with_later_role(const AccessTable& table, const User& user, const AccessTable& other,
                            const User& same) {
  const bool is_own_new = !has_role_change(other, user), is_other_new = !has_role_change(table, same);
  if (is_own_new == is_other_new) return nullptr;
  return is_own_new ? &user : &same;
}

Role merged_role(const User* later, const User& user, const User& same) {
  return later != nullptr ? later->own_role() : std::min(user.own_role(), same.own_role());
}

/// Whether this name stands for different groups in the two tables.
bool is_other_group(const AccessTable& table, const AccessTable& other, const std::string& name) {
  const User *const group = table.find_user(name), *const its = other.find_user(name);
  return group != nullptr && its != nullptr &&
         (group->created != its->created || group->claim_value() != its->claim_value());
}

/// Returns whether the user has lost a group.
bool drop_ended_memberships(const AccessTable& table, User& user, const AccessTable& other) {
  const User* const same = find_same_user(other, user);
  return std::erase_if(user.sso->groups, [&](const std::string& name) {
           return is_other_group(table, other, name) ||
                  (same != nullptr && same->sso && std::ranges::count(same->sso->groups, name) == 0);
         }) > 0;
}

void merge_role(MergedTable& merged, User& user, const AccessTable& own, const AccessTable& other) {
  const User *const ours = find_same_user(own, user), *const theirs = find_same_user(other, user);
  if (ours == nullptr || theirs == nullptr || ours->is_sso_user() != theirs->is_sso_user()) return;
  const User* const later = with_later_role(own, *ours, other, *theirs);
  user.set_own_role(merged_role(later, *ours, *theirs));
  if (later != nullptr)
    user.role_change = later->role_change;
  else if (!has_role_change(own, *theirs))  // a third table may know only one of the two changes
    user.role_change = RoleChange{std::string(merged.table.last_writer()), merged.table.version};
  if (later != nullptr && later->sso && user.sso) user.sso->claim_value = later->sso->claim_value;
  if (later == nullptr && ours->claim_value() != theirs->claim_value())
    merged.notes.push_back(
        fmt::format("{0} was given two claim values, and keeps {1}; if that is wrong, change it with "
                    "'p2p_admin user set {0} --claim-value TEXT'",
                    user.name, user.claim_value()));
  if (later == nullptr && ours->own_role() != theirs->own_role())
    merged.notes.push_back(fmt::format("{} was given two roles, and keeps the lower one, {}", user.name,
                                       role_name(user.own_role())));
  else if (user.own_role() != ours->own_role())
    merged.notes.push_back(fmt::format("{} has the role {} again", user.name, role_name(user.own_role())));
}

/// Whether the merged table has given this identity to a user, or blocks it by a removal that `other` does not know of.
bool is_identity_taken(const AccessTable& table, const AccessTable& other, const std::string& identity) {
  const auto has_it = [&identity](const auto& row) { return row.sso && row.sso->identity == identity; };
  return std::ranges::any_of(table.users, has_it) ||
         std::ranges::any_of(table.removed_users, [&](const AccessTable::RemovedUser& removed) {
           return has_it(removed) && std::ranges::count(other.removed_users, removed) == 0;
         });
}

void merge_account(MergedTable& merged, User& user, const AccessTable& own, const AccessTable& other,
                   WallTime now) {
  const User* const same = find_same_user(other, user);
  if (!user.sso || same == nullptr || !same->sso) return;
  merge_unknown_members(user.sso->unknown, same->sso->unknown);
  if (const std::uint64_t epoch = merged.table.subject_epoch(user.name);
      epoch != 0 && epoch == same->sso->kept_in_epoch) {
    user.sso->login_epoch = same->sso->login_epoch;
    user.sso->kept_in_epoch = epoch;
  }
  std::string& identity = user.sso->identity;
  if (identity == same->sso->identity) return;
  const bool is_from_other = identity.empty();
  const std::string bound = is_from_other ? same->sso->identity : std::exchange(identity, {});
  const bool is_taken = is_identity_taken(merged.table, is_from_other ? other : own, bound);
  if (!is_taken) identity = bound;
  if (!is_taken && (is_from_other || same->sso->identity.empty())) return;
  merged.table.end_tokens_of(user.name, now);
  merged.notes.push_back(fmt::format(
      "the tables disagree about which account of the provider is {0}; check 'p2p_admin audit --user {0}'",
      user.name));
}

/// Until the merge, a worker of an earlier release may have issued tokens by one table's rights, in the other's epoch.
bool had_more_rights(const AccessTable& merged, const User& user, const AccessTable& source) {
  const User* const same = find_same_user(source, user);
  return !user.sso && same != nullptr &&
         (same->role > user.role || std::ranges::any_of(same->keys, [&merged](const std::string& key) {
            return merged.has_removed_key(login_key_id(key));
          }));
}

}  // namespace

const User* find_same_user(const AccessTable& table, const User& user) {
  const User* const found = table.find_user(user.name);
  return found != nullptr && found->created == user.created ? found : nullptr;
}

std::vector<std::string> drop_ended_rights(AccessTable& table, const AccessTable& other) {
  std::vector<std::string> lowered;
  for (User& user : table.users) {
    bool has_less = user.is_sso_user() && drop_ended_memberships(table, user, other);
    if (const User* const same = find_same_user(other, user)) {
      const Role role = merged_role(with_later_role(table, user, other, *same), user, *same);
      has_less = has_less || role < user.own_role();
      user.set_own_role(
          std::max(std::min(role, user.own_role()), user.is_sso_user() ? Role::none : Role::viewer));
    }
    if (has_less && !user.is_group()) lowered.push_back(user.name);
  }
  for (std::string& name : table.follow_groups())
    if (std::ranges::count(lowered, name) == 0) lowered.push_back(std::move(name));
  return lowered;
}

void merge_rights(MergedTable& merged, const AccessTable& own, const AccessTable& other, WallTime now) {
  for (User& user : merged.table.users) {
    merge_role(merged, user, own, other);
    merge_account(merged, user, own, other, now);
    if (had_more_rights(merged.table, user, own) || had_more_rights(merged.table, user, other))
      merged.table.end_tokens_of(user.name, now);
  }
  for (const std::string& name : merged.table.follow_groups()) merged.table.end_tokens_of(name, now);
}

}  // namespace p2p
