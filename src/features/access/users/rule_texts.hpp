// Rules and decisions as the HTTP API shows them.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "access/documents/rules.hpp"
#include "auth/access_table.hpp"
#include "cluster/cluster_view.hpp"
#include "model/rights.hpp"

namespace p2p {

/// As in Rights::FindMachines. `machines`: the view that has the inventory's labels; may be null.
[[nodiscard]] std::vector<RuleMachine> rule_machines(const ClusterView* machines, const Rights::Nodes& ids);

[[nodiscard]] Rights::Holders rule_holders(const AccessTable& table);

/// A row of GET /admin/rules, with the machines that the rule selects now and its warnings.
[[nodiscard]] RuleRow describe_rule(const User& user, const Rule& rule, const ClusterView& machines);

/// `describe_rule` for many rules. `view` outlives it.
class RuleDescriber {
 public:
  explicit RuleDescriber(const ClusterView& view);
  /// `only_counts`: the row has `machine_count`, but no `machines`.
  [[nodiscard]] RuleRow row(const User& user, const Rule& rule, bool only_counts);

 private:
  const ClusterView& view_;
  std::vector<RuleMachine> machines_;
  std::map<std::pair<std::vector<std::string>, std::vector<std::string>>, std::vector<bool>>
      selections_;  // by names and labels
};

/// A row of POST /auth/can. `needed`: the role that allows `act` without a rule.
[[nodiscard]] CanDecision describe_decision(const Rights& rights, const CallerPtr& user,
                                            const WantedAction& act, Role needed, const RuleMachine& machine);

struct AccessContext;
/// The secrets that any of these machines may receive, each as its name and selectors.
[[nodiscard]] std::vector<std::string> secrets_on(const AccessContext& node, const Rights::Nodes& ids);
/// Adds a warning to a row of `describe_rule` if the rule lets its user read secrets.
void add_secret_warning(const AccessContext& node, RuleRow& row);

}  // namespace p2p
