#include "auth/unreadable_rows.hpp"

#include <fmt/format.h>

namespace p2p {
namespace {

/// Calls `visit` with each list of revocations, what its rows revoke, and the member that names it.
template <class Visit>
void each_revocation_list(Visit visit) {
  visit(&AccessTable::revoked_tokens, "token", "id");
  visit(&AccessTable::revoked_subjects, "user", "subject");
  visit(&AccessTable::removed_users, "user", "name");
  visit(&AccessTable::removed_api_keys, "API key", "id");
  visit(&AccessTable::removed_rules, "rule", "id");
  visit(&AccessTable::removed_nodes, "node", "node_id");
  visit(&AccessTable::spent_tokens, "join or claim token", "id");
  visit(&AccessTable::stored_series, "join or claim token", "id");
}

std::string refusal_by_row(std::string_view noun, std::string_view name) {
  if (name.empty()) return fmt::format("a revocation refuses every {}", noun);
  return fmt::format("a revocation refuses the {} {:.64}", noun, name);
}

}  // namespace

std::string_view name_in(const KeptValue& row, std::string_view member) noexcept {
  const Value& name = row.value[member];
  return name.is_string() ? name.as_string() : std::string_view();
}

std::vector<UnreadableRow> unreadable_rows(const AccessTable& table) {
  std::vector<UnreadableRow> all;
  const auto add = [&all](const KeptValue& row, const std::string& consequence) {
    all.push_back({fmt::format("{} ({})", consequence, row.reason), row.value});
  };
  each_revocation_list([&](auto list, std::string_view noun, std::string_view member) {
    for (const KeptValue& row : (table.*list).skipped) add(row, refusal_by_row(noun, name_in(row, member)));
  });
  for (const KeptValue& row : table.users.skipped)
    add(row, fmt::format("the user {:.64} has no access", name_in(row, "name")));
  for (const KeptValue& row : table.stored_groups.skipped)
    add(row, fmt::format("{:.64} gives no access", name_in(row, "name")));
  for (const User& user : table.users)
    for (const KeptValue& row : user.rules.skipped)
      add(row, fmt::format("the rule {:.64} of {} allows nothing", name_in(row, "id"), user.name));
  return all;
}

std::string unreadable_rows_text(const AccessTable& table) {
  constexpr std::size_t max_named = 5;
  const std::vector<UnreadableRow> rows = unreadable_rows(table);
  std::string text;
  for (std::size_t i = 0; i < std::min(rows.size(), max_named); ++i)
    text += (i == 0 ? "" : ", ") + rows[i].text;
  if (rows.size() > max_named) text += fmt::format(" and {} more", rows.size() - max_named);
  return text;
}

void add_unreadable_revocations(AccessTable& table, const AccessTable& other) {
  each_revocation_list([&](auto list, std::string_view, std::string_view) {
    std::vector<KeptValue>& own = (table.*list).skipped;
    for (const KeptValue& row : (other.*list).skipped)
      if (std::ranges::find(own, row) == own.end()) own.push_back(row);
  });
}

Result<void> check_mergeable(const AccessTable& own, const AccessTable& other) {
  if (std::ranges::is_permutation(unreadable_rows(own), unreadable_rows(other))) return {};
  return fail(Errc::conflict, "they differ in rows that this release cannot read; upgrade the coordinator");
}

}  // namespace p2p
