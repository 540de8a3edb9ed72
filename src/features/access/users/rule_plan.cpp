#include "access/users/rule_plan.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/access_context.hpp"
#include "access/users/rule_texts.hpp"
#include "bridge/selector_checks.hpp"
#include "feature/job_spec.hpp"
#include "model/absent_machines.hpp"
#include "model/value_text.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

Result<User> user_named(const AccessTable& table, std::string_view name) {
  if (const User* const user = table.find_user(name)) return *user;
  return fail(Errc::not_found, "no user " + std::string(name.substr(0, 64)),
              Value{{"hint", "p2p_admin user ls"}});
}

Result<RulePlan> plan_rule(const AccessTable& table, const RuleRequest& request, const ChangeCall& call) {
  if (auto allowed = call.api.node.leadership().check_may_write(); !allowed) return fail(allowed.error());
  Result<Rule> rule = checked_rule(request.rule);
  const Result<User> user = rule ? user_named(table, request.user) : fail(rule.error());
  if (!user) return fail(user.error());
  const WallTime now = call.api.clock.wall();
  rule->created = now;
  if (user->is_group()) rule->group = user->name;
  rule->created_by = call.request.caller->subject;
  const auto same = std::ranges::find_if(user->rules, [&](const Rule& each) { return each.is_like(*rule); });
  if (same != user->rules.end())
    *rule = *same;
  else if (auto valid = check_id_exclusions(request.rule.nodes, call.api.node.known_nodes()); !valid)
    return fail(valid.error());
  const std::optional<WallTime> before = std::exchange(rule->expires, std::nullopt);
  if (request.lifetime) rule->expires = std::chrono::ceil<std::chrono::seconds>(now) + *request.lifetime;
  if (auto fits = rule->check_size(); !fits) return fail(fits.error());  // the expiry counts too
  return RulePlan{*user, *rule, same != user->rules.end() && before != rule->expires};
}

std::vector<std::string> excess_after(const AccessTable& table, const RulePlan& plan) {
  std::vector<std::string> names;
  for (const User& user : table.users)
    if (user.is_sso_user() &&
        (user.name == plan.user.name || std::ranges::count(user.sso->groups, plan.user.name) > 0) &&
        table.rules_of(user).size() + (plan.rule.id.empty() ? 1 : 0) > TokenOrigin::max_rules)
      names.push_back(user.name);
  if (names.empty()) return {};
  return {fmt::format("only the first {} rules of a user and their groups apply, and there are more for {}",
                      TokenOrigin::max_rules, names_text(names))};
}

void add_new_rule_warnings(const AccessContext& node, RuleRow& row) {
  const Result<WantedAction> act = WantedAction::parse(row.rule.action);
  if (act && act->action == Action::runbook && !node.jobs->check_runbook(act->object, false))
    row.warnings.push_back("there is no runbook " + act->object +
                           "; the rule applies as soon as one has this name");
  const ClusterViewPtr machines = node.peers.machines();
  for (std::string& warning : unknown_node_warnings(row.rule.nodes, machines->members()))
    row.warnings.push_back(std::move(warning));
  add_secret_warning(node, row);
}

Value audited_rule(const RuleRow& row) {
  const Value shown = to_response(row);
  Value params;
  if (row.rule.expires) params.set("expires", shown["expires"]);
  for (const char* name : {"id", "user", "action", "nodes", "labels", "as", "ports"})
    params.set(name, shown[name]);
  return params;
}

}  // namespace p2p
