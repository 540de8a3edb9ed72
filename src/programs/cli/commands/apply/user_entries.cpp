#include "cli/commands/apply/user_entries.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/lower_case.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array rule_entry_fields{
    field<&RuleEntry::rule, &Rule::action>("action", "As for `allow`, such as run or unit:nginx").required(),
    field<&RuleEntry::rule, &Rule::nodes>("nodes", "Names or globs").omit_empty(),
    field<&RuleEntry::rule, &Rule::labels>("labels", "KEY=GLOB, which must all match").omit_empty(),
    field<&RuleEntry::rule, &Rule::account>("as", "The Unix account, for run, shell and cp").omit_empty(),
    field<&RuleEntry::rule, &Rule::ports>("ports", "For forward")
        .items(0, Rule::max_terms)
        .range(1, UINT16_MAX)
        .omit_empty()};

constexpr std::array user_entry_fields{
    field<&UserEntry::role>("role", "`none` leaves an SSO user with only the roles of their groups")
        .required()
        .one_of("none|viewer|operator|admin"),
    field<&UserEntry::is_sso>("sso", "The user logs in at the identity provider").omit_empty(),
    field<&UserEntry::claim_value>("claim_value", "The provider's name for the user or group, if it differs")
        .omit_empty(),
    field<&UserEntry::rules>("rules", "All rules that do not expire")
        .items(0, TokenOrigin::max_rules)
        .omit_empty()};

/// The form in which entries are compared.
void normalise_entry(const std::string& name, UserEntry& entry) {
  const bool is_group = name.starts_with(group_prefix);
  entry.is_sso = entry.is_sso && !is_group;
  if (!is_group) entry.claim_value = lower_case(entry.claim_value);
  if (entry.claim_value == (is_group ? name.substr(group_prefix.size()) : name)) entry.claim_value.clear();
}

Result<void> read_rule_entries(const TomlNode& node, const std::string& object, UserEntry& entry) {
  const TomlNode* const list = node.find("rules");
  std::vector<RuleEntry> rules;
  for (std::size_t i = 0; i < entry.rules.size(); ++i) {
    const TomlNode& at = i < list->items.size() ? list->items[i] : *list;
    if (auto valid = check_no_empty_selector(&at, object); !valid) return valid;
    const Result<Rule> rule = checked_rule(entry.rules[i].rule);
    if (!rule) return invalid_at(at, object, rule.error());
    if (std::ranges::any_of(rules, [&rule](const RuleEntry& other) { return other.rule.is_like(*rule); }))
      return invalid_at(at, object + ": this rule is listed twice");
    rules.push_back({*rule});
  }
  entry.rules = std::move(rules);
  return {};
}

Result<UserEntry> read_user_entry(const TomlNode& node) {
  const std::string& name = node.key;
  const std::string object = fmt::format("user {:.64}", name);
  if (!is_user_name(name) && !is_group_name(name))
    return invalid_at(node, object +
                                ": expected a name of up to 64 characters of a-z, 0-9, '.', '_', '-' and "
                                "'@', or group: and such a name");
  Result<UserEntry> entry = read_entry<UserEntry>(node, object);
  if (!entry) return entry;
  const UserRequest request{.name = name, .wants_sso = entry->is_sso, .claim_value = entry->claim_value};
  if (auto valid = request.validate(); !valid) return invalid_at(node, object, valid.error());
  if (!request.is_for_sso() && !entry->claim_value.empty())
    return invalid_at(*node.find("claim_value"), object + ": claim_value needs sso = true");
  normalise_entry(name, *entry);
  if (entry->role == Role::none && !entry->is_sso)
    return invalid_at(*node.find("role"), object + ": only a user with sso = true can have the role none");
  if (auto read = read_rule_entries(node, object, *entry); !read) return fail(read.error());
  entry->node = &node;
  return entry;
}

}  // namespace

constinit const DocumentType RuleEntry::document = document_type<RuleEntry>(rule_entry_fields);
constinit const DocumentType UserEntry::document = document_type<UserEntry>(user_entry_fields);

Value rule_entry_value(const Rule& rule) { return to_request(RuleEntry{rule}); }

Result<UserEntries> read_user_entries(const TomlNode& section) {
  if (!section.is_table)
    return invalid_at(section, R"(users: expected a table, such as alice = { role = "admin" })");
  UserEntries entries;
  std::set<std::string> claimed;
  for (const TomlNode& node : section.members) {
    Result<UserEntry> entry = read_user_entry(node);
    if (!entry) return fail(entry.error());
    if (entry->is_sso && !claimed.insert(entry->claim_value.empty() ? node.key : entry->claim_value).second)
      return invalid_at(node,
                        "user " + node.key + ": another user already stands for this name at the provider");
    entries.emplace(node.key, *std::move(entry));
  }
  return entries;
}

KnownUsers KnownUsers::of(const UserList& list, const RuleList& rules) {
  KnownUsers known{.removed = {list.removed.begin(), list.removed.end()}};
  for (const UserRow& row : list.users) {
    UserEntry entry{row.own_role.value_or(row.role), row.kind == UserRow::Kind::sso, row.claim_value};
    normalise_entry(row.name, entry);
    known.users.emplace(row.name, Known{row, std::move(entry)});
  }
  for (const RuleRow& row : rules.rules)
    if (const auto user = known.users.find(row.user); user != known.users.end() && !row.rule.expires)
      user->second.entry.rules.push_back({row.rule});
  return known;
}

}  // namespace p2p
