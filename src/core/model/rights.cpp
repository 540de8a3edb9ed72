#include "model/rights.hpp"

#include <algorithm>
#include <memory>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/admin_methods.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_named_nodes = 10, max_named_rules = 3;

std::string some_nodes(const Rights::Nodes& nodes) {
  const std::size_t shown = std::min(nodes.size(), max_named_nodes);
  const std::string names = fmt::format("{}", fmt::join(std::span(nodes).first(shown), ", "));
  return shown == nodes.size() ? names : fmt::format("{} and {} more", names, nodes.size() - shown);
}

Error beyond_rules(const Caller& caller, std::span<const Rule> rules, const WantedAction& act,
                   const Rights::Nodes& nodes) {
  std::vector<std::string> selections;
  for (const Rule& rule : rules)
    if (rule.covers(act) && selections.size() < max_named_rules) selections.push_back(rule.selection_text());
  const bool needs_account =
      !act.is_follow_up && act.account.empty() && std::ranges::any_of(rules, [&](const Rule& rule) {
        return rule.kind() == act.action && !rule.account.empty();
      });
  const std::string hint = !selections.empty()
                               ? fmt::format("your rules allow it with {}", fmt::join(selections, ", or "))
                           : needs_account ? "add --as ACCOUNT, with the Unix account that your rule names; "
                                             "list your rules with: p2p_admin allow ls"
                           : caller.role_hint.empty() ? "list your rules: p2p_admin allow ls"
                                                      : caller.role_hint;
  return {Errc::forbidden,
          fmt::format("{} has the {} role, and no rule allows {}{}", caller.subject, role_name(caller.role),
                      act.text(), nodes.empty() ? "" : " on " + some_nodes(nodes)),
          Value{{"reason", "rule"}, {"nodes", Value(Array(nodes.begin(), nodes.end()))}, {"hint", hint}}};
}

Error role_too_low(const Caller& caller, const MethodPath& path, Role needed) {
  Error error(Errc::forbidden,
              fmt::format("{} needs role {}, this token has {}{}", path.text(), role_name(needed),
                          role_name(caller.role), advice_after_refusal(caller.subject, path.text())));
  if (!caller.role_hint.empty()) error.with("hint", caller.role_hint);
  return error;
}

void add_once(std::vector<std::string>& ids, const std::string& id) {
  if (std::ranges::find(ids, id) == ids.end()) ids.push_back(id);
}

CallerPtr relying_on(const Caller& caller, const std::vector<std::string>& rules) {
  auto admitted = std::make_shared<Caller>(caller);
  for (const std::string& id : rules) {
    add_once(admitted->rules, id);
    if (admitted->credential) add_once(admitted->credential->rules, id);
  }
  return admitted;
}

std::string string_param(const Value& params, std::string_view name) {
  return params[name].is_string() ? params[name].as_string() : std::string();
}

/// A rule for the action itself comes first, because `own:` allows a deployment only with conditions.
const Rule* deciding_rule(std::span<const Rule> rules, const WantedAction& act, const RuleMachine* machine) {
  const Rule* found = nullptr;
  for (const Rule& rule : rules) {
    if (!rule.covers(act) || (machine != nullptr && !rule.selects(*machine))) continue;
    if (rule.kind() == act.action) return &rule;
    if (found == nullptr) found = &rule;
  }
  return found;
}

/// Each of the services must be named exactly, because no filter or a glob would show the lines of others.
Result<CallerPtr> admit_to_log(const Rights& rights, const CallerPtr& caller, const Value& services,
                               const Rights::Nodes& nodes) {
  if (!services.is_array() || services.size() == 0)
    return fail(Errc::forbidden, "an owner can read only the log of their service",
                Value{{"reason", "rule"}, {"hint", "add --service NAME"}});
  Result<CallerPtr> admitted = caller;
  for (const Value& service : services.as_array()) {
    const std::string name = service.is_string() ? service.as_string() : "";
    if (admitted) admitted = rights.admit(*admitted, {.action = Action::own, .object = name}, nodes);
  }
  return admitted;
}

}  // namespace

std::span<const Rule> Rights::rules_of(const Caller& caller) const {
  if (caller.user_id == 0 || !covers(caller.role, Role::viewer)) return {};
  const auto holder = holders_.find(caller.subject);
  if (holder == holders_.end() || holder->second.user_id != caller.user_id) return {};
  return holder->second.rules;
}

Actions Rights::actions_held(const Caller& caller) const {
  Actions held = 0;
  for (const Rule& rule : rules_of(caller))
    if (const std::optional<Action> action = rule.kind()) held |= actions_of(*action);
  if ((held & actions_of(Action::own)) != 0) held |= actions_of(Action::deploy);
  return held;
}

bool Rights::may_review(const Caller& caller) const {
  return caller.role == Role::admin || (actions_held(caller) & actions_of(Action::review)) != 0;
}

bool Rights::is_admitted_as_owner(const Caller& admitted) const {
  return std::ranges::any_of(rules_of(admitted), [&admitted](const Rule& rule) {
    return rule.kind() == Action::own && std::ranges::count(admitted.rules, rule.id) > 0;
  });
}

std::vector<std::string> Rights::owned_services(std::string_view user, const std::string& node) const {
  std::vector<std::string> services;
  const auto holder = holders_.find(user);
  if (holder == holders_.end()) return services;
  const RuleMachine machine = find_({node}).at(0);
  for (const Rule& rule : holder->second.rules)
    if (rule.kind() == Action::own && rule.selects(machine)) add_once(services, rule.owned_service());
  return services;
}

Result<CallerPtr> Rights::admit(const CallerPtr& caller, const WantedAction& act, const Nodes& nodes) const {
  if (caller->role == Role::admin) return caller;
  const std::span<const Rule> rules = rules_of(*caller);
  const Rule* const first = deciding_rule(rules, act, nullptr);
  if (first == nullptr) return fail(beyond_rules(*caller, rules, act, nodes));
  if (nodes.empty()) return relying_on(*caller, {first->id});
  std::vector<std::string> deciding;
  Nodes beyond;
  for (const RuleMachine& machine : find_(nodes)) {
    const Rule* const rule = deciding_rule(rules, act, &machine);
    if (rule == nullptr)
      beyond.push_back(machine.id);
    else
      add_once(deciding, rule->id);
  }
  if (!beyond.empty()) return fail(beyond_rules(*caller, rules, act, beyond));
  return relying_on(*caller, deciding);
}

Result<CallerPtr> Rights::admit_to_service(const CallerPtr& caller, Role role, const std::string& service,
                                           const Nodes& nodes) const {
  if (covers(caller->role, role)) return caller;
  return admit(caller, {.action = Action::own, .object = service}, nodes);
}

Result<CallerPtr> Rights::admit_call(const CallerPtr& caller, const MethodPath& path, const Value& params,
                                     Role needed, const Nodes& nodes) const {
  const auto is = [&](std::string_view method) { return path == MethodPath{"system", method}; };
  if (is("service_action") && params["action"] == Value("status") && covers(caller->role, Role::operator_))
    return caller;
  // A job must be able to read and stop its own commands after its rule was removed.
  if (!caller->job.empty() && params["job"] == Value(caller->job) &&
      (is("read_command") || is("follow_command") || is("stop_command")))
    return caller;
  if (rules_of(*caller).empty()) return fail(role_too_low(*caller, path, needed));
  if (!caller->runbook.empty() && (is("start_command") || is("service_action")))
    return admit(caller, {.action = Action::runbook, .object = caller->runbook}, nodes);
  if ((is("read_audit") || is("verify_audit")) && (actions_held(*caller) & actions_of(Action::audit)) != 0) {
    Result<CallerPtr> admitted = admit(caller, {.action = Action::audit}, nodes);
    if (admitted) return admitted;
    const Result<CallerPtr> by_call = admit(caller, {.action = Action::call, .object = path.text()}, nodes);
    return by_call ? by_call : admitted;
  }
  if ((is("read_log") || is("read_crashes")) && (actions_held(*caller) & actions_of(Action::own)) != 0) {
    Result<CallerPtr> by_call = admit(caller, {.action = Action::call, .object = path.text()}, nodes);
    if (by_call) return by_call;
    return admit_to_log(*this, caller, is("read_log") ? params["service"] : Value::array({params["service"]}),
                        nodes);
  }
  if (!has_own_action(path)) return admit(caller, {.action = Action::call, .object = path.text()}, nodes);
  if (is("read_journal")) return admit(caller, {.action = Action::logs}, nodes);
  if (is("service_action") && params["service_name"].is_string())
    return admit(caller, {.action = Action::unit, .object = params["service_name"].as_string()}, nodes);
  if (is("start_command") && !caller->job.empty() && params["job"] == Value(caller->job)) {
    const std::string service = string_param(params, "service"), account = string_param(params, "user");
    if (!service.empty() && account.empty() && params["reboot"].is_null())
      return admit(caller, {.action = Action::own, .object = service}, nodes);
    return admit_job(caller, account, params["reboot"], nodes);
  }
  if (is("list_jobs") || is("get_job") || is("read_job") || is("cancel_job") ||
      is("retry_job")) {  // these show only her own jobs
    for (const Action action : {Action::reboot, Action::run, Action::unit, Action::runbook, Action::own})
      if (Result<CallerPtr> admitted = admit(caller, {.action = action, .is_follow_up = true}, {}))
        return admitted;
    return admit(caller, {.action = Action::run, .is_follow_up = true}, {});
  }
  return fail(role_too_low(*caller, path, needed));
}

Result<CallerPtr> Rights::admit_job(const CallerPtr& caller, const std::string& account, const Value& reboot,
                                    const Nodes& nodes) const {
  if (reboot.is_null()) return admit(caller, {.action = Action::run, .account = account}, nodes);
  Result<CallerPtr> admitted = admit(caller, {.action = Action::reboot}, nodes);
  if (!admitted || reboot["check"].is_null()) return admitted;
  admitted = admit(*admitted, {.action = Action::run, .account = "root"}, nodes);
  if (!admitted)
    admitted.error().with("hint",
                          "--check runs its command as root, which your rules do not allow; omit --check, or "
                          "ask an administrator");
  return admitted;
}

bool Rights::confirms(const TokenOrigin& credential, const WantedAction& act, const std::string& node) const {
  const auto holder = holders_.find(credential.subject);
  if (holder == holders_.end()) return false;
  const RuleMachine machine = find_({node}).at(0);
  return std::ranges::any_of(holder->second.rules, [&](const Rule& rule) {
    return std::ranges::find(credential.rules, rule.id) != credential.rules.end() &&
           rule.allows(act, machine);
  });
}

}  // namespace p2p
