// The requests that make the cluster's users match the file. Whatever takes access away comes first.
#include <algorithm>

#include <fmt/format.h>

#include "base/text/percent_encoding.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/user_entries.hpp"
#include "model/definition_digest.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

using Known = KnownUsers::Known;

Value entry_without_rules(UserEntry entry) {
  entry.rules.clear();
  return to_request(entry);
}

bool has_rule_like(const UserEntry& entry, const Rule& rule) {
  return std::ranges::any_of(entry.rules,
                             [&rule](const RuleEntry& other) { return other.rule.is_like(rule); });
}

/// Plans the steps for one user. `known` is null for a new one.
class UserSteps {
 public:
  UserSteps(const std::string& name, const Known* known, ApplyPlan& plan)
      : name_(name), known_(known), plan_(plan) {}

  void remove() {
    ApplyStep& step = add(ApplyPhase::take_access, "user rm " + name_, user_path(), {});
    step.differences.compare(step.object, to_request(known_->entry), {});
  }

  /// Rules are removed first, so that the members of another claim value never have them.
  void make(const UserEntry& wanted) {
    const UserEntry none;
    const UserEntry& current = known_ != nullptr ? known_->entry : none;
    for (const auto& [rule] : current.rules)
      if (!has_rule_like(wanted, rule))
        add(ApplyPhase::take_access, fmt::format("allow rm {} ({} {})", rule.id, name_, rule.action),
            "/admin/rules/" + rule.id, {})
            .differences.compare("rule of " + name_ + " for " + rule.action, rule_entry_value(rule), {});
    if (known_ == nullptr)
      create(wanted);
    else
      change(wanted);
    for (const auto& [rule] : wanted.rules)
      if (!has_rule_like(current, rule))
        add(ApplyPhase::give_access, fmt::format("allow {} {}", name_, rule.action), "/admin/rules",
            rule_entry_value(rule).set("user", name_))
            .differences.compare("rule of " + name_ + " for " + rule.action, {}, rule_entry_value(rule));
  }

 private:
  [[nodiscard]] std::string user_path() const { return "/admin/users/" + percent_encoded(name_); }

  ApplyStep& add(ApplyPhase phase, std::string title, std::string path, Value body) {
    const bool is_addition = path == "/admin/users" || path == "/admin/rules";
    return plan_.steps.emplace_back(
        ApplyStep{.phase = phase,
                  .title = std::move(title),
                  .path = std::move(path),
                  .body = std::move(body),
                  .object = "user " + name_,
                  .digest = known_ != nullptr ? known_->row.digest : std::string(absent_digest),
                  .has_impact = phase == ApplyPhase::take_access,
                  .batch = {is_addition ? "/batch/access" : ""}});
  }

  void create(const UserEntry& wanted) {
    ApplyStep& step = add(ApplyPhase::give_access, "user add " + name_, "/admin/users",
                          entry_without_rules(wanted).set("name", name_).set("invite", false));
    step.differences.compare(step.object, {}, entry_without_rules(wanted));
    if (!wanted.is_sso && !is_group_name(name_))
      plan_.warnings.push_back(fmt::format("{0} cannot log in until you run: p2p_admin user add {0}", name_));
  }

  /// A higher role for another claim value takes two steps, so that the former members never have it.
  void change(const UserEntry& wanted) {
    UserEntry current = known_->entry;
    for (const ApplyPhase phase : {ApplyPhase::take_access, ApplyPhase::give_access}) {
      UserEntry next = wanted;
      if (phase == ApplyPhase::take_access) next.role = std::min(current.role, wanted.role);
      if (next.role == current.role && next.claim_value == current.claim_value) continue;
      Value body{{"role", role_name(next.role)}};
      if (next.claim_value != current.claim_value) body.set("claim_value", next.claim_value);
      ApplyStep& step = add(phase, "user set " + name_, user_path(), std::move(body));
      step.differences.compare(step.object, entry_without_rules(current), entry_without_rules(next));
      current = std::move(next);
    }
  }

  const std::string& name_;
  const Known* const known_;
  ApplyPlan& plan_;
};

/// The role that an existing user has once access has been taken away. Promotions come later, and the run may stop before them.
Role role_after(const Known& user, const UserEntries& wanted, const KnownUsers& known, bool prunes) {
  const auto own_role = [&](const Known& row) {
    const auto listed = wanted.find(row.row.name);
    if (listed == wanted.end()) return prunes ? Role::none : row.entry.role;
    if (row.row.kind == UserRow::Kind::group && listed->second.claim_value != row.entry.claim_value)
      return Role::none;
    return std::min(row.entry.role, listed->second.role);
  };
  if (prunes && !user.is_from_group() && !wanted.contains(user.row.name)) return Role::none;
  Role role = own_role(user);
  for (const std::string& name : user.row.groups)
    if (const auto group = known.users.find(name); group != known.users.end())
      role = std::max(role, own_role(group->second));
  return role;
}

Result<void> check_administrators_remain(const UserEntries& wanted, const KnownUsers& known,
                                         const TomlNode& section, const PlanInput& input) {
  const auto refuse = [&](const std::string& name, const std::string& text) {
    const auto listed = wanted.find(name);
    return invalid_at(listed != wanted.end() ? *listed->second.node : section,
                      text + "; nothing was changed");
  };
  if (const auto caller = known.users.find(input.caller);
      caller != known.users.end() && caller->second.row.role == Role::admin &&
      role_after(caller->second, wanted, known, input.prunes) != Role::admin)
    return refuse(input.caller, "the file would remove or demote you, " + input.caller +
                                    "; let another administrator apply it");
  std::string lost;
  for (const auto& [name, user] : known.users) {
    if (user.row.keys == 0) continue;
    if (role_after(user, wanted, known, input.prunes) == Role::admin) return {};
    if (user.row.role == Role::admin) lost = name;
  }
  if (lost.empty()) return {};
  return refuse(lost,
                "the file would remove or demote " + lost +
                    ", the last administrator who can log in; first let another one log in, or promote one");
}

void warn_of_missing_runbooks(const std::string& name, const UserEntry& entry, const ClusterModel& future,
                              ApplyPlan& plan) {
  for (const auto& [rule] : entry.rules)
    if (const Result<WantedAction> act = WantedAction::parse(rule.action);
        act && act->action == Action::runbook && !future.runbooks.contains(act->object))
      plan.warnings.push_back(
          fmt::format("a rule of {} names the runbook {}, which will not exist", name, act->object));
}

/// Without the claim value, it would give the role to whomever the provider calls `name`.
std::string readmitting_command(const std::string& name, const UserEntry& entry) {
  return fmt::format("p2p_admin user add {}{} --role {}{}", name, entry.is_sso ? " --sso" : "",
                     role_name(entry.role),
                     entry.claim_value.empty() ? "" : " --claim-value " + shell_quote(entry.claim_value));
}

/// What the node would refuse only after earlier steps have run. `user` is null for a new one.
Result<void> check_same_person(const std::string& name, const UserEntry& entry, const Known* user) {
  if (user == nullptr) return {};
  const bool is_other_kind = user->entry.is_sso != entry.is_sso;
  const bool is_other_account =
      user->row.has_logged_in == true && user->entry.claim_value != entry.claim_value;
  if (!is_other_kind && !is_other_account) return {};
  return invalid_at(*entry.node,
                    fmt::format("user {0}: {1}; first run: p2p_admin user rm {0} && {2}", name,
                                is_other_kind ? "sso cannot be changed"
                                              : "claim_value cannot be changed after the first login",
                                readmitting_command(name, entry)));
}

/// Two people cannot have one name at the provider, not even between two steps.
Result<void> check_claims_are_free(const UserEntries& wanted, const KnownUsers& known, bool prunes) {
  std::map<std::string, std::string> holders;
  for (const auto& [name, user] : known.users)
    if (user.entry.is_sso && (!prunes || wanted.contains(name) || user.is_from_group()))
      holders[user.row.claim_value] = name;
  for (const auto& [name, entry] : wanted) {
    const bool is_skipped = !known.users.contains(name) && known.removed.contains(name);
    const auto holder = holders.find(entry.claim_value.empty() ? name : entry.claim_value);
    if (entry.is_sso && !is_skipped && holder != holders.end() && holder->second != name)
      return invalid_at(
          *entry.node,
          fmt::format(
              "user {}: {} already stands for this name at the provider; change or remove that user first",
              name, holder->second));
  }
  return {};
}

}  // namespace

Result<void> plan_users(const UserEntries& wanted, const KnownUsers& known, const TomlNode& section,
                        const PlanInput& input, ApplyPlan& plan) {
  if (auto safe = check_administrators_remain(wanted, known, section, input); !safe) return safe;
  if (auto unique = check_claims_are_free(wanted, known, input.prunes); !unique) return unique;
  for (const auto& [name, user] : known.users) {
    if (!input.prunes || wanted.contains(name) || !user.is_declared()) continue;
    // Removing a member of a group would block them.
    if (user.is_from_group())
      UserSteps(name, &user, plan).make({Role::none, true, user.entry.claim_value});
    else
      UserSteps(name, &user, plan).remove();
  }
  for (const auto& [name, entry] : wanted) {
    const auto found = known.users.find(name);
    const Known* const user = found == known.users.end() ? nullptr : &found->second;
    if (user == nullptr && known.removed.contains(name)) {
      plan.remainders.push_back(
          {Remainder::Kind::differs, "user " + name,
           "it was removed, and is skipped with its rules; delete it from the file, or readmit it",
           readmitting_command(name, entry)});
      continue;
    }
    if (auto same = check_same_person(name, entry, user); !same) return same;
    UserSteps(name, user, plan).make(entry);
    warn_of_missing_runbooks(name, entry, input.future, plan);
  }
  // With the old labels, a new rule would open other machines than the file says.
  for (ApplyStep& step : plan.steps)
    if (step.phase == ApplyPhase::give_access)
      step.dependencies.needs = labels_needed_by(step.body["labels"], input);
  return {};
}

}  // namespace p2p
