#include "access/table/access_preview.hpp"

#include <algorithm>
#include <map>

namespace p2p {
namespace {

Value expiry_value(const std::optional<WallTime>& time) { return time ? Value(rfc3339(*time)) : Value(); }

template <class T>
Value list_unless_empty(const std::vector<T>& items) {
  return items.empty() ? Value() : Value(Array(items.begin(), items.end()));
}

/// By noun and name. No member is a secret.
std::map<std::string, Value> access_objects(const AccessTable& table) {
  std::map<std::string, Value> objects;
  for (const User& user : table.users) {
    objects["user " + user.name] = Value{{"role", role_name(user.effective_role())},
                                         {"logins", user.keys.empty() ? Value() : Value(user.keys.size())}};
    if (user.sso) objects["user " + user.name].set("claim_value", user.claim_value());
    if (user.is_sso_user())
      objects["user " + user.name]
          .set("own_role", role_name(user.own_role()))
          .set("groups", list_unless_empty(user.sso->groups));
    for (const ApiKey& key : user.api_keys)
      objects["API key " + key.id] = Value{{"user", user.name}, {"expires", expiry_value(key.expires)}};
    for (const Rule& rule : user.rules)
      objects["rule " + rule.id] = Value{{"user", user.name},
                                         {"action", rule.action},
                                         {"nodes", list_unless_empty(rule.nodes)},
                                         {"labels", list_unless_empty(rule.labels)},
                                         {"as", rule.account.empty() ? Value() : Value(rule.account)},
                                         {"ports", list_unless_empty(rule.ports)},
                                         {"expires", expiry_value(rule.expires)}};
  }
  for (const AccessTable::Hub& hub : table.hubs())
    objects["hub " + hub.node_id] =
        Value{{"address", hub.address}, {"port", hub.port}, {"users", hub.admits_users}};
  for (const AccessTable::Coordinator& coordinator : table.coordinators())
    objects["coordinator " + coordinator.node_id] = Value{{"address", coordinator.address}};
  return objects;
}

void compare_access_objects(const AccessTable& before, const AccessTable& after, Differences& differences) {
  std::map<std::string, std::pair<Value, Value>, std::greater<>> both;  // users first
  for (auto& [name, object] : access_objects(before)) both[name].first = std::move(object);
  for (auto& [name, object] : access_objects(after)) both[name].second = std::move(object);
  // An audit record keeps only the first differences, and a group may have many members.
  for (const bool takes_groups : {true, false})
    for (const auto& [name, versions] : both)
      if (name.starts_with("user group:") == takes_groups)
        differences.compare(name, versions.first, versions.second);
}

bool has_api_key(const AccessTable& table, const std::string& id) {
  return std::ranges::any_of(table.users, [&id](const User& user) {
    return std::ranges::count(user.api_keys, id, &ApiKey::id) > 0;
  });
}

void compare_revocations(const AccessTable& before, const AccessTable& after, Differences& differences) {
  const auto revoke = [&](const std::string& object) { differences.add(object, "revoked", false, true); };
  for (const AccessTable::RevokedSubject& row : after.revoked_subjects)
    if (before.subject_epoch(row.subject) != after.subject_epoch(row.subject))
      revoke("access tokens of " + row.subject);
  // An edit only appends to these.
  for (std::size_t i = before.revoked_tokens.size(); i < after.revoked_tokens.size(); ++i)
    revoke("access token " + after.revoked_tokens[i].id);
  for (std::size_t i = before.removed_api_keys.size(); i < after.removed_api_keys.size(); ++i)
    if (const std::string& id = after.removed_api_keys[i].id; !has_api_key(before, id))
      revoke("device " + id);
  for (const AccessTable::RemovedNode& row : after.removed_nodes)
    if (before.node_epoch(row.node_id) != after.node_epoch(row.node_id))
      revoke("certificate of " + row.node_id);
}

void compare_enrolment_tokens(const AccessTable& after, const Enrolment& enrolment, WallTime now,
                              Differences& differences) {
  for (const JoinTokenRow& token : enrolment.tokens())
    if (token.uses_left > 0 && token.expires > now && after.uses_left(token.id) == 0)
      preview_token(token, Differences::Action::remove, differences);
}

std::string current_token_key(const AccessTable& table) {
  const auto found = std::ranges::find_if(table.token_keys, [](const auto& key) { return !key.until; });
  return found == table.token_keys.end() ? "" : found->key;
}

}  // namespace

void compare_access_tables(const AccessTable& before, const AccessTable& after, Differences& differences) {
  compare_access_objects(before, after, differences);
  compare_revocations(before, after, differences);
}

Result<void> preview_access_edit(const AccessTable& table, const AccessStore::Edit& edit,
                                 const Enrolment& enrolment, WallTime now, Differences& differences) {
  AccessTable before = table;
  before.begin_version("dry-run");
  before.drop_expired(now);
  AccessTable after = before;
  if (auto edited = edit(after); !edited) return edited;
  const Result<Secret> document = AccessStore::sign(enrolment.ca(), after);
  if (!document) return fail(document.error());
  if (document->size() > AccessTable::max_bytes) return fail(access_table_is_full());
  compare_access_tables(before, after, differences);
  compare_enrolment_tokens(after, enrolment, now, differences);
  if (current_token_key(before) != current_token_key(after))
    differences.add_secret("key jwt", "key", true, true);
  if (before.gossip_keys != after.gossip_keys) differences.add_secret("key gossip", "key", true, true);
  return {};
}

void preview_token(const JoinTokenRow& token, Differences::Action action, Differences& differences) {
  Value members = to_response(token);
  std::erase_if(members.make_object(),
                [](const Member& member) { return member.first == "id" || member.first == "purpose"; });
  const bool is_added = action == Differences::Action::add;
  differences.compare(token.purpose + " token " + token.id, is_added ? Value() : members,
                      is_added ? members : Value());
}

}  // namespace p2p
