// What the routes that add one rule or many share.
//
// Threads: the main loop.
#pragma once

#include "access/documents/rules.hpp"
#include "auth/access_table.hpp"

namespace p2p {

class ChangeCall;
struct AccessContext;

[[nodiscard]] Result<User> user_named(const AccessTable& table, std::string_view name);

struct RulePlan {
  User user;
  Rule rule;
  bool changes_expiry = false;
};

/// The rule has an id only if the user has it already.
[[nodiscard]] Result<RulePlan> plan_rule(const AccessTable& table, const RuleRequest& request,
                                         const ChangeCall& call);
/// Empty, or one warning about the users whom the rule takes over their limit.
[[nodiscard]] std::vector<std::string> excess_after(const AccessTable& table, const RulePlan& plan);
void add_new_rule_warnings(const AccessContext& node, RuleRow& row);
/// The parameters of its audit record.
[[nodiscard]] Value audited_rule(const RuleRow& row);

}  // namespace p2p
