#include "auth/access_merge.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "auth/access_merge_rights.hpp"
#include "auth/unreadable_rows.hpp"

namespace p2p {
namespace {

template <class Item>
bool has_item(const std::vector<Item>& items, const Item& item) {
  return std::ranges::find(items, item) != items.end();
}

template <class Item>
void add_missing(std::vector<Item>& items, const std::vector<Item>& others) {
  for (const Item& item : others) {
    if (const auto same = std::ranges::find(items, item); same != items.end())
      merge_unknown_members(same->unknown, item.unknown);
    else
      items.push_back(item);
  }
}

/// Whether both rows, of users or of their removals, belong to one account at the identity provider.
template <class Row>
bool has_same_identity(const Row& row, const User& user) {
  return row.sso && user.sso && !user.sso->identity.empty() && row.sso->identity == user.sso->identity;
}

/// Earlier releases keep no lasting record of a removal. What one of them has granted, and a later table of such a
/// release lacks, was removed.
bool was_dropped_by_earlier_release(std::uint64_t added, const AccessTable& table, const AccessTable& other) {
  return added == 0 &&
         other.version_of(AccessTable::earlier_release) > table.version_of(AccessTable::earlier_release);
}

bool has_recorded_removal(const AccessTable& table, const User& user) {
  if (table.has_removed(user)) return true;
  const AccessTable::RevokedSubject* const revoked = table.find_revoked_subject(user.name);
  return user.added == 0 && revoked != nullptr && revoked->was_removed && revoked->epoch.is_from_time() &&
         user.created < revoked->issued_until && find_same_user(table, user) == nullptr;
}

/// A removal also ends a user of the same name or identity who was added without knowledge of it.
bool is_ended_by(const AccessTable& other, const User& user, const AccessTable& table) {
  if (find_same_user(other, user) != nullptr) return false;
  return has_recorded_removal(other, user) || was_dropped_by_earlier_release(user.added, table, other) ||
         std::ranges::any_of(other.removed_users, [&](const AccessTable::RemovedUser& removed) {
           return (removed.name == user.name || has_same_identity(removed, user)) &&
                  !has_item(table.removed_users, removed);
         });
}

AccessTable::RemovedUser removal_of(const User& user) {
  AccessTable::RemovedUser removal{user.name, user.created};
  if (user.is_sso_user()) removal.sso = SsoAccount{user.sso->claim_value, user.sso->identity};
  return removal;
}

/// A table that has removed a user before their first login does not know the identity to block.
bool has_complete_removal(const AccessTable& table, const AccessTable::RemovedUser& wanted) {
  return std::ranges::any_of(table.removed_users, [&wanted](const AccessTable::RemovedUser& known) {
    return known.name == wanted.name && known.created == wanted.created &&
           (!wanted.sso || wanted.sso->identity.empty() ||
            (known.sso && known.sso->identity == wanted.sso->identity));
  });
}

/// Takes out the users and keys that `other` has ended, and returns whose tokens must end with them.
std::vector<std::string> drop_ended_grants(AccessTable& table, const AccessTable& other) {
  std::vector<std::string> subjects;
  std::vector<AccessTable::RemovedUser> removed;
  for (User& user : table.users) {
    const User* const same = find_same_user(other, user);
    const auto is_key_ended = [&](const ApiKey& key) {
      const bool is_there =
          same != nullptr && std::ranges::find(same->api_keys, key.id, &ApiKey::id) != same->api_keys.end();
      return has_item(other.removed_api_keys, {key.id}) ||
             (!is_there && was_dropped_by_earlier_release(key.added, table, other));
    };
    const bool is_ended = is_ended_by(other, user, table);
    if (is_ended) removed.push_back(removal_of(user));
    const auto is_login_ended = [&](const std::string& key) {
      return has_item(other.removed_api_keys, {login_key_id(key)});
    };
    if (is_ended || std::erase_if(user.api_keys, is_key_ended) + std::erase_if(user.keys, is_login_ended) > 0)
      subjects.push_back(user.name);
  }
  std::erase_if(table.users, [&](const User& user) { return has_item(removed, {user.name, user.created}); });
  add_missing(table.removed_users, other.removed_users);
  for (const AccessTable::RemovedUser& user : removed)
    if (!has_complete_removal(table, user)) table.removed_users.push_back(user);
  add_missing(table.removed_api_keys, other.removed_api_keys);
  return subjects;
}

void drop_removed_rules(AccessTable& table, const AccessTable& other) {
  for (User& user : table.users)
    std::erase_if(user.rules, [&](const Rule& rule) { return has_item(other.removed_rules, {rule.id}); });
  add_missing(table.removed_rules, other.removed_rules);
}

/// Adds the entries of `others`; `combine` handles those whose `key` is in both lists.
template <class Item, class Combine>
void merge_by(std::vector<Item>& items, const std::vector<Item>& others, std::string Item::* key,
              Combine combine) {
  for (const Item& other : others) {
    const auto same = std::ranges::find(items, other.*key, key);
    if (same == items.end()) {
      items.push_back(other);
      continue;
    }
    combine(*same, other);
    merge_unknown_members(same->unknown, other.unknown);
  }
}

void add_revocations(AccessTable& table, const AccessTable& other) {
  merge_by(table.revoked_tokens, other.revoked_tokens, &AccessTable::RevokedToken::id,
           [](auto& token, const auto& same) { token.until = std::max(token.until, same.until); });
  merge_by(table.revoked_subjects, other.revoked_subjects, &AccessTable::RevokedSubject::subject,
           [](auto& subject, const auto& same) {
             subject.issued_until = std::max(subject.issued_until, same.issued_until);
             subject.until = std::max(subject.until, same.until);
             subject.was_removed = subject.was_removed || same.was_removed;
             subject.epoch.merge(same.epoch);
           });
  merge_by(table.removed_nodes, other.removed_nodes, &AccessTable::RemovedNode::node_id,
           [](auto& node, const auto& same) {
             node.at = std::max(node.at, same.at);
             if (node.epoch.current == same.epoch.current)
               node.is_forgotten = node.is_forgotten && same.is_forgotten;  // else it has joined again
             else if (!node.epoch.follows(same.epoch))
               node.is_forgotten = same.is_forgotten;
             node.epoch.merge(same.epoch);
           });
  for (const AccessTable::SpentToken& use : other.spent_tokens) table.add_use(use);
  add_unreadable_revocations(table, other);
  if (other.roster.is_newer_than(table.roster)) table.roster = other.roster;
  if (other.authority.serial > table.authority.serial) table.authority = other.authority;
  if (other.hub_list.serial > table.hub_list.serial) table.hub_list = other.hub_list;
}

/// Adds the keys of the same user in another table, up to the limit.
void add_keys(MergedTable& merged, User& user, const User& same) {
  merge_by(user.devices, same.devices, &Device::id, [](const Device&, const Device&) {});
  for (const std::string& key : same.keys)
    if (merged.table.find_user_of_key(key) == nullptr) user.keys.push_back(key);
  merge_by(user.api_keys, same.api_keys, &ApiKey::id, [](const ApiKey&, const ApiKey&) {});
  if (user.keys.size() <= AccessTable::max_keys && user.api_keys.size() <= AccessTable::max_keys) return;
  user.keys.resize(std::min(user.keys.size(), AccessTable::max_keys));
  user.api_keys.resize(std::min(user.api_keys.size(), AccessTable::max_keys));
  merged.notes.push_back(
      fmt::format("the user {0} has more than the limit of {1} login keys or {1} API keys, so the keys over "
                  "the limit no longer work; 'p2p_admin user ls' shows the remaining ones",
                  user.name, AccessTable::max_keys));
}

/// Adds the rules of the same user in another table, up to the limit.
void add_rules(MergedTable& merged, User& user, const User& same) {
  for (const Rule& rule : same.rules) {
    if (const auto own = std::ranges::find(user.rules, rule.id, &Rule::id); own != user.rules.end()) {
      merge_unknown_members(own->unknown, rule.unknown);
      if (own->expires == rule.expires) continue;
      const WallTime earlier =
          std::min(own->expires.value_or(WallTime::max()), rule.expires.value_or(WallTime::max()));
      own->expires = earlier;
      merged.notes.push_back(fmt::format("the rule {} of {} keeps the earlier of two expiry times, {}",
                                         rule.id, user.name, rfc3339(earlier)));
      continue;
    }
    const bool fits = user.rules.size() < TokenOrigin::max_rules;
    if (fits)
      user.rules.push_back(rule);
    else
      merged.table.removed_rules.push_back({rule.id});
    merged.notes.push_back(fmt::format("the rule {} of {} {}", rule.id, user.name,
                                       fits ? "was restored"
                                            : "is removed, because the user has too many rules (to keep it, "
                                              "remove another rule and add this one again)"));
  }
}

void add_users(MergedTable& merged, const std::vector<User>& others, WallTime now) {
  AccessTable& table = merged.table;
  for (const User& user : others) {
    auto known = std::ranges::find(table.users, user.name, &User::name);
    if (known == table.users.end())
      known =
          std::ranges::find_if(table.users, [&](const User& each) { return has_same_identity(each, user); });
    if (known == table.users.end()) {
      table.users.push_back(user);
      merged.notes.push_back(fmt::format("the user {} was restored", user.name));
    } else if (known->name == user.name && known->created == user.created) {
      add_keys(merged, *known, user);
      add_rules(merged, *known, user);
      merge_unknown_members(known->unknown, user.unknown);
    } else {
      table.removed_users.push_back({user.name, user.created});
      table.end_tokens_of(user.name, now);
      merged.notes.push_back(fmt::format(
          "the user {} was added twice, and only the keys from the later addition are valid", user.name));
    }
  }
}

/// The uses in `own` of tokens that, as this coordinator learns only now, were used up or revoked before.
std::vector<AccessTable::SpentToken> uses_of_spent_tokens(
    MergedTable& merged, const AccessTable& own, const AccessTable& other,
    const std::vector<AccessTable::SpentToken>& series_uses) {
  std::vector<AccessTable::SpentToken> all;
  for (const AccessTable::SpentToken& use : own.spent_tokens) {
    if (other.has_use(use) || other.uses_left(use.id) != 0) continue;
    all.push_back(use);
    if (use.series.empty()) continue;
    const int known = other.uses_in(use.series);
    std::set<int> found{use.uses};
    for (const AccessTable::SpentToken& earlier : series_uses) {
      if (earlier.uses <= known || earlier.uses >= use.uses) continue;
      const std::size_t end = earlier.series.size() * static_cast<std::size_t>(earlier.uses);
      if (!std::string_view(use.series).substr(0, end).ends_with(earlier.series)) continue;
      all.emplace_back(earlier).id = use.id;
      found.insert(earlier.uses);
    }
    if (const auto missing = use.uses - known - std::ssize(found); missing > 0)
      merged.notes.push_back(fmt::format(
          "{} of the machines that joined with the used-up token {} could not be removed, because the "
          "inventory no longer has them (find them in the audit log, and remove them if you have not done "
          "so)",
          missing, use.id));
  }
  return all;
}

void undo_token_uses(MergedTable& merged, const std::vector<AccessTable::SpentToken>& uses, WallTime now) {
  AccessTable& table = merged.table;
  for (const AccessTable::SpentToken& use : uses) {
    const User* const user = use.key.empty() ? nullptr : table.find_user_of_key(use.key);
    if (user != nullptr) {
      const std::string name = user->name;
      table.end_user(name, now);
      merged.notes.push_back(
          fmt::format("the user {} is removed, because it logged in with the claim token {}, which was "
                      "already used up (add the user again if it should have access)",
                      name, use.id));
    }
    if (!use.node_id.empty() && table.node_epoch(use.node_id) == use.epoch) {
      table.end_certificates_of(use.node_id, now);
      merged.notes.push_back(
          fmt::format("the node {} is removed, because it joined with the token {}, which was already used "
                      "up (it needs a new join token to rejoin)",
                      use.node_id, use.id));
    }
  }
}

/// The last writers of the two come last, so that they outlast the limit and the result includes both tables.
void merge_history(AccessTable& table, const AccessTable& own, const AccessTable& other) {
  using Writer = AccessTable::Writer;
  merge_by(table.history, other.history, &Writer::id,
           [](auto& known, const auto& same) { known.version = std::max(known.version, same.version); });
  std::ranges::sort(table.history, {}, [&](const Writer& writer) {
    const bool is_last = writer.id == own.last_writer() || writer.id == other.last_writer();
    return std::tuple(writer.id != AccessTable::earlier_release, is_last, writer.version);
  });
  table.version = std::max(own.version, other.version);
}

/// A key that only one table has may have been retired in the other, so it is left out. Without a current signing key, or
/// with two gossip keys, the coordinator replaces the keys (AccessControl::resume).
void merge_keys(AccessTable& table, const AccessTable& own, const AccessTable& other, WallTime now) {
  table.token_keys.clear();
  for (const AccessTable::VerificationKey& key : own.token_keys) {
    const auto same = std::ranges::find(other.token_keys, key.key, &AccessTable::VerificationKey::key);
    if (same != other.token_keys.end()) table.token_keys.push_back(key.until ? key : *same);
  }
  if (table.token_keys.empty()) table.token_keys.push_back({own.token_keys.back().key, now});
  const bool has_new_removal = std::ranges::any_of(table.removed_nodes, [&](const auto& node) {
    return node.epoch.current != own.node_epoch(node.node_id) ||
           node.epoch.current != other.node_epoch(node.node_id);
  });
  if (has_new_removal || own.gossip_keys != other.gossip_keys)
    table.gossip_keys = {other.gossip_keys.front(), own.gossip_keys.front()};
}

template <class Item, class Key>
void add_unknown_of_rows(std::vector<Item>& items, const std::vector<Item>& others, Key key) {
  for (const Item& other : others) {
    if (other.unknown.empty()) continue;
    if (const auto same = std::ranges::find(items, std::invoke(key, other), key); same != items.end())
      merge_unknown_members(same->unknown, other.unknown);
  }
}

/// For the parts that a merge takes from only one of the tables.
void add_unknown_members(AccessTable& table, const AccessTable& other) {
  merge_unknown_members(table.unknown, other.unknown);
  merge_unknown_members(table.roster.unknown, other.roster.unknown);
  merge_unknown_members(table.authority.unknown, other.authority.unknown);
  merge_unknown_members(table.hub_list.unknown, other.hub_list.unknown);
  add_unknown_of_rows(table.roster.members, other.roster.members, &AccessTable::Coordinator::node_id);
  add_unknown_of_rows(table.hub_list.members, other.hub_list.members, &AccessTable::Hub::node_id);
  add_unknown_of_rows(table.token_keys, other.token_keys, &AccessTable::VerificationKey::key);
  add_unknown_of_rows(table.spent_tokens, other.spent_tokens, std::identity());
}

/// Whether `table` has the revocations of `other`, as far as it cannot have dropped them since. A later release may
/// have rewritten one into a row that this release skips, and which then denies at least as much.
bool has_revocations_of(const AccessTable& table, const AccessTable& other) {
  const auto has_all = [](const auto& own, const auto& others, const auto& is_known) {
    return own.size() >= AccessTable::min_kept || std::ranges::all_of(others, is_known);
  };
  const auto has_epoch = [](const auto* own, const auto& ended) {
    return own != nullptr &&
           (own->epoch.follows(ended.epoch) || own->epoch.earlier.size() == Epoch::max_earlier);
  };
  const auto same_until = std::ranges::mismatch(other.spent_tokens, table.spent_tokens).in1;
  return has_all(table.removed_api_keys, other.removed_api_keys,
                 [&](const auto& key) {
                   return has_item(table.removed_api_keys, key) ||
                          may_revoke(table.removed_api_keys.skipped, "id", key.id);
                 }) &&
         has_all(table.spent_tokens, std::ranges::subrange(same_until, other.spent_tokens.end()),
                 [&](const auto& use) {
                   return table.has_use(use) || may_revoke(table.spent_tokens.skipped, "id", use.id) ||
                          may_revoke(table.stored_series.skipped, "id", use.id);
                 }) &&
         has_all(table.revoked_tokens, other.revoked_tokens,
                 [&](const auto& token) { return table.is_revoked({{}, token.id}); }) &&
         has_all(table.revoked_subjects, other.revoked_subjects,
                 [&](const auto& ended) {
                   return has_epoch(table.find_revoked_subject(ended.subject), ended) ||
                          may_revoke(table.revoked_subjects.skipped, "subject", ended.subject);
                 }) &&
         std::ranges::all_of(other.removed_nodes, [&](const auto& ended) {
           return has_epoch(table.find_removed_node(ended.node_id), ended) ||
                  may_revoke(table.removed_nodes.skipped, "node_id", ended.node_id);
         });
}

}  // namespace

bool includes(const AccessTable& table, const AccessTable& other) {
  if (table.version <= other.version || table.version_of(other.last_writer()) < other.version) return false;
  // The history cannot tell restored tables of earlier releases apart, nor two copies of a running coordinator.
  const auto is_removed_rule = [&](const Rule& rule) { return has_item(other.removed_rules, {rule.id}); };
  const auto is_still_user = [&](const User& user) {
    return has_recorded_removal(other, user) || std::ranges::any_of(user.rules, is_removed_rule);
  };
  const auto is_unknown = [&](const auto& node) {
    return table.node_epoch(node.node_id) == 0 &&
           !may_revoke(table.removed_nodes.skipped, "node_id", node.node_id);
  };
  return std::ranges::none_of(table.users, is_still_user) &&
         std::ranges::none_of(other.removed_nodes, is_unknown) &&
         (other.last_writer() == AccessTable::earlier_release || has_revocations_of(table, other));
}

void add_removals(AccessTable& table, const AccessTable& other) {
  std::vector<std::pair<std::string, std::uint64_t>> ended;  // subjects, with the epoch of their tokens
  for (const auto drop : {&drop_ended_grants, &drop_ended_rights})
    for (const std::string& subject : drop(table, other))
      ended.emplace_back(subject, table.subject_epoch(subject));
  drop_removed_rules(table, other);
  add_revocations(table, other);
  for (const auto& [subject, epoch] : ended) {
    const AccessTable::RevokedSubject* const revoked = table.find_revoked_subject(subject);
    if (revoked == nullptr || revoked->epoch.current == epoch || revoked->epoch.is_from_time())
      table.end_tokens_of(subject, WallTime());
  }
}

MergedTable merge_tables(const AccessTable& own, const AccessTable& other, const std::string& writer,
                         WallTime now, const std::vector<AccessTable::SpentToken>& series_uses) {
  MergedTable merged{own, {}};
  AccessTable& table = merged.table;
  AccessTable granted = other;
  add_removals(granted, own);
  add_removals(table, other);
  for (const User& user : own.users)
    if (find_same_user(table, user) == nullptr)
      merged.notes.push_back(fmt::format("the user {} stays removed", user.name));
  for (const User& user : own.users)
    for (const Rule& rule : user.rules)
      if (has_item(other.removed_rules, {rule.id}))
        merged.notes.push_back(fmt::format("the rule {} of {} stays removed", rule.id, user.name));
  for (const AccessTable::RemovedNode& node : table.removed_nodes)
    if (node.epoch.current != own.node_epoch(node.node_id))
      merged.notes.push_back(fmt::format("the node {} stays removed", node.node_id));
  add_revocations(table, granted);
  add_missing(table.removed_users, granted.removed_users);
  merge_history(table, own, other);
  table.begin_version(writer);
  add_users(merged, granted.users, now);
  undo_token_uses(merged, uses_of_spent_tokens(merged, own, other, series_uses), now);
  merge_rights(merged, own, other, now);
  merge_keys(table, own, other, now);
  add_unknown_members(table, own);
  add_unknown_members(table, other);
  return merged;
}

}  // namespace p2p
