// The users and groups of cluster.toml, and the requests that make the cluster's users match them.
//
// Pure. Threads: any.
#pragma once

#include <map>

#include "access/documents/rules.hpp"
#include "access/documents/users.hpp"
#include "base/text/toml.hpp"
#include "cli/commands/apply/plan.hpp"

namespace p2p {

struct RuleEntry {
  Rule rule{};
  static const DocumentType document;
};

struct UserEntry {
  Role role = Role::viewer;
  bool is_sso = false;
  std::string claim_value{};  ///< empty: the same as the name
  std::vector<RuleEntry> rules{};
  const TomlNode* node = nullptr;  ///< null: it is the cluster's
  static const DocumentType document;
};
using UserEntries = std::map<std::string, UserEntry>;

/// The cluster's users, without the rules that expire.
struct KnownUsers {
  struct Known {
    UserRow row{};
    UserEntry entry{};
    /// Nobody has added this person; they have logged in as a member of a group.
    [[nodiscard]] bool is_from_group() const {
      return row.kind == UserRow::Kind::sso && row.created_by.empty();
    }
    /// Such a person belongs in the file only with a role or rules of their own.
    [[nodiscard]] bool is_declared() const {
      return !is_from_group() || entry.role != Role::none || !entry.rules.empty();
    }
  };
  std::map<std::string, Known> users{};
  std::set<std::string> removed{};

  [[nodiscard]] static KnownUsers of(const UserList& list, const RuleList& rules);
};

[[nodiscard]] Result<UserEntries> read_user_entries(const TomlNode& section);
/// Its members as the file has them, without those that have their defaults.
[[nodiscard]] Value rule_entry_value(const Rule& rule);

/// `section`: for an error about a user whom the file leaves out.
[[nodiscard]] Result<void> plan_users(const UserEntries& wanted, const KnownUsers& known,
                                      const TomlNode& section, const PlanInput& input, ApplyPlan& plan);

}  // namespace p2p
