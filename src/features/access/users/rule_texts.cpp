#include "access/users/rule_texts.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>
#include <set>

#include <fmt/format.h>

#include "access/access_context.hpp"
#include "auth/unreadable_rows.hpp"
#include "feature/variables.hpp"
#include "model/value_text.hpp"

namespace p2p {

std::vector<RuleMachine> rule_machines(const ClusterView* machines, const Rights::Nodes& ids) {
  std::vector<RuleMachine> found;
  found.reserve(ids.size());
  for (const std::string& id : ids) {
    const ClusterMember* const member = machines == nullptr ? nullptr : machines->find(id);
    found.push_back(member == nullptr ? RuleMachine{id} : RuleMachine{member->id, member->labels});
  }
  return found;
}

Rights::Holders rule_holders(const AccessTable& table) {
  Rights::Holders holders;
  for (const User& user : table.users) {
    // Work ends with the first rule that allows it, so that should be the one that lasts longest.
    std::multimap<WallTime, const Rule*, std::greater<>> ordered;
    for (const Rule* rule : table.rules_of(user) | std::views::take(TokenOrigin::max_rules))
      if (!may_revoke(table.removed_rules.skipped, "id", rule->id))
        ordered.emplace(rule->expires.value_or(WallTime::max()), rule);
    for (const auto& [end, rule] : ordered)
      holders.try_emplace(user.name, Rights::Holder{user.id()}).first->second.rules.push_back(*rule);
  }
  return holders;
}

RuleRow describe_rule(const User& user, const Rule& rule, const ClusterView& machines) {
  return RuleDescriber(machines).row(user, rule, false);
}

RuleDescriber::RuleDescriber(const ClusterView& view) : view_(view) {
  for (const ClusterMember& member : view.members()) machines_.push_back({member.id, member.labels});
}

RuleRow RuleDescriber::row(const User& user, const Rule& rule, bool only_counts) {
  std::vector<bool>& selection = selections_[{rule.nodes, rule.labels}];
  while (selection.size() < machines_.size()) selection.push_back(rule.selects(machines_[selection.size()]));
  std::vector<std::string> warnings = rule.warnings();
  const bool is_root = rule.amounts_to_root();
  std::vector<std::string> selected;
  std::size_t count = 0;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!selection[i]) continue;
    const RuleMachine& machine = machines_[i];
    ++count;
    if (!only_counts) selected.emplace_back(machine.id);
    if (is_root && view_.members()[i].role() == "coordinator")
      warnings.push_back("it includes the coordinator " + machine.id + ", which controls the whole cluster");
  }
  if (count == 0)
    warnings.emplace_back(
        "no machine matches this rule at the moment; check its node names and labels, unless it is meant for "
        "machines that will match later");
  if (user.role == Role::admin)
    warnings.push_back(user.name + (user.is_group() ? " has the admin role" : " is an administrator") +
                       ", and needs no rules");
  return {rule, user.name, count, std::move(warnings), std::move(selected), !only_counts};
}

std::vector<std::string> secrets_on(const AccessContext& node, const Rights::Nodes& ids) {
  std::set<std::string> secrets;
  for (const RuleMachine& machine : rule_machines(node.peers.machines().get(), ids))
    for (std::string& secret : node.vars->secrets_of(machine)) secrets.insert(std::move(secret));
  return {secrets.begin(), secrets.end()};
}

void add_secret_warning(const AccessContext& node, RuleRow& row) {
  const Rule& rule = row.rule;
  if (const std::string service = rule.owned_service(); !service.empty())
    for (const SharedSecret& secret : node.vars->shared_secrets(service, row.machines))
      row.warnings.push_back(
          fmt::format("the secret {} is shared with {}, so whoever owns only {} can neither deploy a version "
                      "that reads it, nor use "
                      "--in; give {} a secret of its own",
                      secret.name, secret.other_service, service, service));
  if (!rule.amounts_to_root() && rule.account.empty()) return;
  const std::vector<std::string> secrets = secrets_on(node, row.machines);
  if (secrets.empty()) return;
  row.warnings.push_back(fmt::format(
      "this rule lets its user read {}; its machines may receive {}",
      rule.kind() == Action::deploy
          ? "the secrets of all services, whatever --for says, because services share the node's account"
      : rule.amounts_to_root() ? "the secrets of all services and jobs"
                               : "the secrets in the environment of any job that runs as " + rule.account,
      names_text(secrets)));
}

CanDecision describe_decision(const Rights& rights, const CallerPtr& user, const WantedAction& act,
                              Role needed, const RuleMachine& machine) {
  const auto row = [&](bool is_allowed, std::optional<std::string> rule, std::string reason) {
    return CanDecision{machine.id, is_allowed, std::move(rule), std::move(reason)};
  };
  if (covers(user->role, needed))
    return row(true, {}, fmt::format("{} has the {} role", user->subject, role_name(user->role)));
  const std::span<const Rule> rules = rights.rules_of(*user);
  const Result<CallerPtr> admitted = rights.admit(user, act, {machine.id});
  if (!admitted)
    return row(false, {},
               fmt::format("{} has the {} role, and no rule allows {} there", user->subject,
                           role_name(user->role), act.text()));
  const Rule& rule = *std::ranges::find(rules, (*admitted)->rules.back(), &Rule::id);
  return row(
      true, rule.id,
      fmt::format("rule {}{}: {} {}{}", rule.id, rule.group.empty() ? "" : " of " + rule.group, rule.action,
                  rule.selection_text(), rule.expires ? ", until " + rfc3339(*rule.expires) : ""));
}

}  // namespace p2p
