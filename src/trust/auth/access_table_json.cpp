// AccessTable as JSON: times in seconds since 1970, keys in base64url. Members that later releases have added are optional,
// and earlier releases ignore them.
#include <algorithm>
#include <charconv>
#include <concepts>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "base/digest.hpp"
#include "base/json.hpp"

namespace p2p {
namespace {

constexpr std::int64_t table_format = 1;
constexpr std::int64_t max_time = 9'000'000'000;  // 2255; WallTime ends in 2262

Value time_value(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
}

template <class Item, std::invocable<const Item&> Row>
Value list_of(const std::vector<Item>& items, Row row) {
  Value rows = Value::array();
  for (const Item& item : items) rows.push_back(row(item));
  return rows;
}

Value encoded(const std::string& key) { return base64url(key); }

Value count_value(std::uint64_t count) { return static_cast<std::int64_t>(count); }

/// An epoch from a time is left out: it is derived again from that time.
Value with_epoch(Value row, const Epoch& epoch) {
  if (epoch.is_from_time()) return row;
  row.set("epoch", count_value(epoch.current));
  if (!epoch.earlier.empty()) row.set("earlier_epochs", list_of(epoch.earlier, count_value));
  return row;
}

Value spent_row(const AccessTable::SpentToken& spent) {
  Value row{{"id", spent.id}, {"until", time_value(spent.until)}, {"uses_left", spent.uses_left}};
  if (spent.is_revoked) row.set("revoked", true);
  if (!spent.node_id.empty()) row.set("node_id", spent.node_id);
  if (spent.epoch != 0) row.set("epoch", count_value(spent.epoch));
  if (!spent.key.empty()) row.set("key", encoded(spent.key));
  if (!spent.series.empty()) row.set("series", spent.series).set("uses", spent.uses);
  return row;
}

Value row_of(const ApiKey& key) {
  Value row{{"id", key.id}, {"secret_sha256", key.secret_hash}, {"added", count_value(key.added)}};
  if (key.expires) row.set("expires", time_value(*key.expires));
  return row;
}

/// The action of a rule that expires is "until:SECONDS:ACTION". Earlier releases would drop a new member, and so make the rule
/// permanent. They keep an unknown action as it is, and it allows nothing there.
constexpr std::string_view expiry_prefix = "until:";

void read_expiry(Rule& rule) {
  if (!rule.action.starts_with(expiry_prefix)) return;
  std::int64_t time = 0;
  const char* const end =
      std::from_chars(&rule.action[expiry_prefix.size()], &rule.action[rule.action.size()], time).ptr;
  if (*end != ':' || time <= 0 || time > max_time) return;
  rule.expires = WallTime(std::chrono::seconds(time));
  rule.action.erase(0, static_cast<std::size_t>(end + 1 - rule.action.data()));
}

Value rule_row(const Rule& rule) {
  return rule.to_value()
      .set("action", rule.expires ? fmt::format("{}{}:{}", expiry_prefix, time_value(*rule.expires).as_int(),
                                                rule.action)
                                  : rule.action)
      .set("id", rule.id)
      .set("created", time_value(rule.created))
      .set("by", rule.created_by);
}

Value row_of(const User& user) {
  Value row{{"name", user.name},
            {"role", role_name(user.role)},
            {"created", time_value(user.created)},
            {"added", count_value(user.added)},
            {"keys", list_of(user.keys, encoded)},
            {"api_keys", list_of(user.api_keys, [](const ApiKey& key) { return row_of(key); })}};
  if (!user.rules.empty()) row.set("rules", list_of(user.rules, rule_row));
  return row;
}

/// Reads members and remembers whether one was missing or wrong, so that the code reads like the document.
class Reader {
 public:
  std::string text(const Value& row, const char* name) {
    const Value& value = row[name];
    ok_ = ok_ && value.is_string() && !value.as_string().empty() && value.as_string().size() <= 512;
    return ok_ ? value.as_string() : std::string();
  }
  WallTime time(const Value& row, const char* name) {
    const Value& value = row[name];
    ok_ = ok_ && value.kind() == Value::Kind::integer && value.as_int() >= 0 && value.as_int() <= max_time;
    return ok_ ? WallTime(std::chrono::seconds(value.as_int())) : WallTime();
  }
  std::optional<WallTime> optional_time(const Value& row, const char* name) {
    if (row[name].is_null()) return std::nullopt;
    return time(row, name);
  }
  /// 0 when it is missing.
  std::uint64_t count(const Value& value) {
    if (value.is_null()) return 0;
    ok_ = ok_ && value.kind() == Value::Kind::integer && value.as_int() >= 0;
    return ok_ ? static_cast<std::uint64_t>(value.as_int()) : 0;
  }
  /// A key of 32 bytes.
  std::string key(const Value& value) {
    auto bytes = value.is_string() ? from_base64url(value.as_string()) : std::nullopt;
    ok_ = ok_ && bytes && bytes->size() == 32;
    return ok_ ? *std::move(bytes) : std::string();
  }
  template <class Item, std::invocable<const Value&> Read>
  std::vector<Item> list(const Value& document, const char* name, std::size_t most, Read read) {
    const Value& rows = document[name];
    ok_ = ok_ && rows.is_array() && rows.size() <= most;
    std::vector<Item> items;
    if (ok_)
      for (const Value& row : rows.as_array()) items.push_back(read(row));
    return items;
  }
  template <class Item, std::invocable<const Value&> Read>
  std::vector<Item> optional_list(const Value& document, const char* name, std::size_t most, Read read) {
    return document[name].is_null() ? std::vector<Item>() : list<Item>(document, name, most, read);
  }
  void expect(bool holds) { ok_ = ok_ && holds; }
  [[nodiscard]] bool ok() const noexcept { return ok_; }

 private:
  bool ok_ = true;
};

ApiKey read_api_key(Reader& reader, const Value& row) {
  return {reader.text(row, "id"), reader.text(row, "secret_sha256"), reader.optional_time(row, "expires"),
          reader.count(row["added"])};
}

Rule read_rule(Reader& reader, const Value& row) {
  Result<Rule> rule = Rule::read(row);
  reader.expect(rule.has_value());
  if (!rule) return {};
  read_expiry(*rule);
  rule->id = reader.text(row, "id");
  rule->created = reader.time(row, "created");
  rule->created_by = reader.text(row, "by");
  return *std::move(rule);
}

Epoch read_epoch(Reader& reader, const Value& row, WallTime revoked) {
  if (row["epoch"].is_null()) return Epoch::from_time(revoked);
  return {reader.count(row["epoch"]),
          reader.optional_list<std::uint64_t>(row, "earlier_epochs", Epoch::max_earlier,
                                              [&](const Value& epoch) { return reader.count(epoch); })};
}

AccessTable::SpentToken read_spent(Reader& reader, const Value& row) {
  constexpr std::uint64_t max_uses = 1'000'000;
  return {.id = reader.text(row, "id"),
          .until = reader.time(row, "until"),
          .uses_left = static_cast<int>(std::min(reader.count(row["uses_left"]), max_uses)),
          .is_revoked = row["revoked"] == Value(true),
          .node_id = row["node_id"].is_null() ? std::string() : reader.text(row, "node_id"),
          .epoch = reader.count(row["epoch"]),
          .key = row["key"].is_null() ? std::string() : reader.key(row["key"]),
          .series = row["series"].is_null() ? std::string() : reader.text(row, "series"),
          .uses = row["series"].is_null() ? 1
                                          : static_cast<int>(std::clamp<std::uint64_t>(
                                                reader.count(row["uses"]), 1, AccessTable::max_spent))};
}

/// The members with which tables are merged.
void read_history(Reader& reader, const Value& document, AccessTable& table) {
  using Writer = AccessTable::Writer;
  using RemovedUser = AccessTable::RemovedUser;
  table.history = reader.optional_list<Writer>(
      document, "history", AccessTable::max_writers,
      [&](const Value& row) { return Writer{reader.text(row, "writer"), reader.count(row["version"])}; });
  if (table.history.empty())
    table.history.push_back({std::string(AccessTable::earlier_release), table.version});
  table.removed_users = reader.optional_list<RemovedUser>(
      document, "removed_users", AccessTable::max_remembered, [&](const Value& row) {
        return RemovedUser{reader.text(row, "name"), reader.time(row, "created"), reader.count(row["epoch"])};
      });
  table.removed_api_keys =
      reader.optional_list<std::string>(document, "removed_api_keys", AccessTable::max_remembered,
                                        [&](const Value& row) { return reader.text(row, "id"); });
  table.removed_rules =
      reader.optional_list<std::string>(document, "removed_rules", AccessTable::max_remembered,
                                        [&](const Value& row) { return reader.text(row, "id"); });
  for (const char* list : {"spent_tokens", "token_series"})
    for (AccessTable::SpentToken& use : reader.optional_list<AccessTable::SpentToken>(
             document, list, AccessTable::max_spent - table.spent_tokens.size(),
             [&](const Value& row) { return read_spent(reader, row); }))
      table.spent_tokens.push_back(std::move(use));
}

Value roster_value(const AccessTable::Roster& roster) {
  const auto row = [](const AccessTable::Coordinator& member) {
    return Value{
        {"node_id", member.node_id}, {"address", member.address}, {"epoch", count_value(member.epoch)}};
  };
  Value document{{"term", count_value(roster.term)},
                 {"serial", count_value(roster.serial)},
                 {"members", list_of(roster.members, row)}};
  if (!roster.group.empty()) document.set("group", roster.group).set("group_active", roster.is_group_active);
  return document;
}

Value authority_value(const AccessTable::Authority& authority) {
  return {{"serial", count_value(authority.serial)},
          {"certificates", authority.certificates},
          {"rotating_since", count_value(authority.rotating_since)},
          {"moved_keys", list_of(authority.moved_keys, encoded)}};
}

AccessTable::Authority read_authority(Reader& reader, const Value& authority) {
  if (authority.is_null()) return {};
  const Value& certificates = authority["certificates"];
  reader.expect(certificates.is_string());
  return {reader.count(authority["serial"]), reader.ok() ? certificates.as_string() : std::string(),
          reader.count(authority["rotating_since"]),
          reader.list<std::string>(authority, "moved_keys", AccessTable::max_users * AccessTable::max_keys,
                                   [&](const Value& key) { return reader.key(key); })};
}

AccessTable::Roster read_roster(Reader& reader, const Value& roster) {
  using Coordinator = AccessTable::Coordinator;
  constexpr std::size_t max_listed = 16;  // leaves room for later releases
  std::string group = roster["group"].is_null() ? std::string() : reader.text(roster, "group");
  reader.expect(group.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz-") ==
                std::string::npos);  // it names a folder
  return {reader.count(roster["term"]), reader.count(roster["serial"]),
          reader.optional_list<Coordinator>(roster, "members", max_listed,
                                            [&](const Value& row) {
                                              return Coordinator{reader.text(row, "node_id"),
                                                                 reader.text(row, "address"),
                                                                 reader.count(row["epoch"])};
                                            }),
          std::move(group), roster["group_active"] == Value(true)};
}

Value hubs_value(const AccessTable::HubList& hubs) {
  const auto row = [](const AccessTable::Hub& hub) {
    return Value{{"node_id", hub.node_id},
                 {"address", hub.address},
                 {"port", hub.port},
                 {"users", hub.admits_users},
                 {"epoch", count_value(hub.epoch)}};
  };
  return {{"serial", count_value(hubs.serial)}, {"members", list_of(hubs.members, row)}};
}

AccessTable::HubList read_hubs(Reader& reader, const Value& hubs) {
  constexpr std::size_t max_listed = 16;  // leaves room for later releases
  const auto read = [&](const Value& row) {
    const std::uint64_t port = reader.count(row["port"]);
    reader.expect(port <= UINT16_MAX);
    return AccessTable::Hub{reader.text(row, "node_id"), reader.text(row, "address"),
                            static_cast<std::uint16_t>(port), row["users"] == Value(true),
                            reader.count(row["epoch"])};
  };
  return {reader.count(hubs["serial"]),
          reader.optional_list<AccessTable::Hub>(hubs, "members", max_listed, read)};
}

User read_user(Reader& reader, const Value& row) {
  User user;
  user.name = reader.text(row, "name");
  user.role = role_of(reader.text(row, "role"));
  reader.expect(is_user_name(user.name) && user.role != Role::none);
  user.created = reader.time(row, "created");
  user.added = reader.count(row["added"]);
  user.keys = reader.list<std::string>(row, "keys", AccessTable::max_keys,
                                       [&](const Value& key) { return reader.key(key); });
  user.api_keys = reader.list<ApiKey>(row, "api_keys", AccessTable::max_keys,
                                      [&](const Value& key) { return read_api_key(reader, key); });
  user.rules = reader.optional_list<Rule>(row, "rules", TokenOrigin::max_rules,
                                          [&](const Value& rule) { return read_rule(reader, rule); });
  return user;
}

}  // namespace

Secret AccessTable::serialise() const {
  const auto token = [](const RevokedToken& revoked) {
    return Value{{"id", revoked.id}, {"until", time_value(revoked.until)}};
  };
  const auto subject = [](const RevokedSubject& revoked) {
    return with_epoch({{"subject", revoked.subject},
                       {"issued_until", time_value(revoked.issued_until)},
                       {"until", time_value(revoked.until)},
                       {"was_removed", revoked.was_removed}},
                      revoked.epoch);
  };
  const auto node = [](const RemovedNode& removed) {
    return with_epoch(
        {{"node_id", removed.node_id}, {"at", time_value(removed.at)}, {"forgotten", removed.is_forgotten}},
        removed.epoch);
  };
  const auto writer = [](const Writer& one) {
    return Value{{"writer", one.id}, {"version", count_value(one.version)}};
  };
  const auto removed_user = [](const RemovedUser& removed) {
    return Value{{"name", removed.name},
                 {"created", time_value(removed.created)},
                 {"epoch", count_value(removed.epoch)}};
  };
  const auto removed_key = [](const std::string& id) { return Value{{"id", id}}; };
  const auto key = [](const VerificationKey& verifying) {
    Value row{{"key", base64url(verifying.key)}};
    if (verifying.until) row.set("until", time_value(*verifying.until));
    return row;
  };
  // Workers of release 1.2.0 must not see a series: they take a table in which a row has changed for a diverged one.
  Array single, series;
  for (const SpentToken& use : spent_tokens) (use.series.empty() ? single : series).push_back(spent_row(use));
  Value document{{"format", table_format},
                 {"version", static_cast<std::int64_t>(version)},
                 {"users", list_of(users, [](const User& user) { return row_of(user); })},
                 {"history", list_of(history, writer)},
                 {"removed_users", list_of(removed_users, removed_user)},
                 {"removed_api_keys", list_of(removed_api_keys, removed_key)},
                 {"removed_rules", list_of(removed_rules, removed_key)},
                 {"spent_tokens", std::move(single)},
                 {"revoked_tokens", list_of(revoked_tokens, token)},
                 {"revoked_subjects", list_of(revoked_subjects, subject)},
                 {"removed_nodes", list_of(removed_nodes, node)},
                 {"token_keys", list_of(token_keys, key)},
                 {"gossip_keys", list_of(gossip_keys, encoded)}};
  if (!series.empty()) document.set("token_series", std::move(series));
  if (!roster.members.empty()) document.set("coordinators", roster_value(roster));
  if (authority.serial != 0) document.set("authority", authority_value(authority));
  if (hub_list.serial != 0) document.set("hubs", hubs_value(hub_list));
  return Secret(json::dump(document));
}

Result<AccessTable> AccessTable::parse(std::string_view json) {
  constexpr std::size_t max_values = 400'000;
  if (json.size() > max_bytes)
    return fail(Errc::too_large, fmt::format("access table: more than {} MiB", max_bytes >> 20));
  const auto document = json::parse(json, {.values = max_values});
  if (!document) return fail(Errc::invalid_params, "access table: " + document.error().message());
  const Value& format = (*document)["format"];
  if (format.kind() == Value::Kind::integer && format != Value(table_format))
    return fail(
        Errc::invalid_params,
        "access table (users and revocations): a newer version of p2p_admin wrote it; update this node");
  Reader reader;
  AccessTable table;
  const Value& version = (*document)["version"];
  reader.expect(version.kind() == Value::Kind::integer && version.as_int() >= 0);
  if (reader.ok()) table.version = static_cast<std::uint64_t>(version.as_int());
  table.users = reader.list<User>(*document, "users", max_users,
                                  [&](const Value& row) { return read_user(reader, row); });
  table.revoked_tokens = reader.list<RevokedToken>(
      *document, "revoked_tokens", max_revoked,
      [&](const Value& row) { return RevokedToken{reader.text(row, "id"), reader.time(row, "until")}; });
  table.revoked_subjects =
      reader.list<RevokedSubject>(*document, "revoked_subjects", max_revoked, [&](const Value& row) {
        const WallTime revoked = reader.time(row, "issued_until");
        return RevokedSubject{reader.text(row, "subject"), revoked, reader.time(row, "until"),
                              row["was_removed"] == Value(true), read_epoch(reader, row, revoked)};
      });
  table.removed_nodes =
      reader.list<RemovedNode>(*document, "removed_nodes", max_removed, [&](const Value& row) {
        const WallTime removed = reader.time(row, "at");
        return RemovedNode{reader.text(row, "node_id"), removed, read_epoch(reader, row, removed),
                           row["forgotten"] == Value(true)};
      });
  read_history(reader, *document, table);
  table.roster = read_roster(reader, (*document)["coordinators"]);
  table.authority = read_authority(reader, (*document)["authority"]);
  table.hub_list = read_hubs(reader, (*document)["hubs"]);
  table.token_keys = reader.list<VerificationKey>(*document, "token_keys", 8, [&](const Value& row) {
    return VerificationKey{reader.key(row["key"]), reader.optional_time(row, "until")};
  });
  table.gossip_keys = reader.list<std::string>(*document, "gossip_keys", 3,
                                               [&](const Value& key) { return reader.key(key); });
  reader.expect(!table.gossip_keys.empty() && !table.token_keys.empty());
  if (!reader.ok())
    return fail(Errc::invalid_params,
                "the access table (users and revocations) is damaged and cannot be used: a JSON field is "
                "missing or invalid");
  return table;
}

}  // namespace p2p
