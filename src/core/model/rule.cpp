#include "model/rule.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "model/maintenance.hpp"
#include "model/rule_terms.hpp"

namespace p2p {
namespace {

using rule_terms::fits_glob;
using rule_terms::is_made_of;

constexpr std::array<std::string_view, 15> action_words{"run",   "shell",  "cp",    "forward", "reboot",
                                                        "logs",  "unit:",  "call:", "deploy:", "runbook:",
                                                        "audit", "rights", "mute",  "own:",    "review"};
constexpr std::string_view packaged_account = "p2p_admin";

/// The methods that `call:system/*` opens, and that show or change the work of others.
constexpr std::array<std::pair<std::string_view, std::string_view>, 6> far_reaching_methods{{
    {"system/terminate_process", "can terminate other users' processes"},
    {"system/read_audit", "shows the audit log, with the commands of all users"},
    {"system/read_log", "shows the log of the node and of all its services"},
    {"system/list_processes", "shows the command lines of all processes"},
    {"system/get_process_info", "shows the command line of any process"},
    {"system/invalidate_results", "drops the cached results of any service"},
}};

std::unexpected<Error> invalid_rule(std::string why) { return fail(Errc::invalid_params, std::move(why)); }

std::optional<Action> action_in(std::string_view text) {
  for (std::size_t i = 0; i < action_words.size(); ++i)
    if (const std::string_view word = action_words.at(i);
        word.ends_with(':') ? text.starts_with(word) : text == word)
      return static_cast<Action>(i);
  return std::nullopt;
}

std::string object_in(std::string_view action) {
  const std::size_t colon = action.find(':');
  return colon == std::string_view::npos ? std::string() : std::string(action.substr(colon + 1));
}

/// As systemctl completes a name.
std::string with_unit_suffix(const std::string& name) {
  constexpr std::array<std::string_view, 12> suffixes{".service", ".socket", ".target", ".device",
                                                      ".mount",   ".swap",   ".timer",  ".automount",
                                                      ".path",    ".slice",  ".scope",  ".snapshot"};
  const auto is_suffix = [&](std::string_view each) {
    return name.size() > each.size() && name.ends_with(each);
  };
  return std::ranges::any_of(suffixes, is_suffix) ? name : name + ".service";
}

bool is_method_pattern(std::string_view text) {
  const std::size_t slash = text.find('/');
  return slash != std::string_view::npos && is_service_name(text.substr(0, slash)) &&
         is_made_of(text.substr(slash + 1), "_*?");
}

bool runs_under_account(Action action) {
  return action == Action::run || action == Action::shell || action == Action::cp;
}

Result<void> check_rule_account(const WantedAction& act, const std::string& account) {
  if (runs_under_account(act.action) && (account.empty() || account == packaged_account))
    return invalid_rule(fmt::format(
        "{}: the rule must name an account other than the node's own, which can read the node's keys and "
        "become root; add --as ACCOUNT",
        act.text()));
  if (account.empty()) return {};
  if (!runs_under_account(act.action))
    return invalid_rule("--as: only rules for run, shell and cp can name a Unix account; omit --as");
  if (!is_made_of(account, "._-@$\\"))
    return invalid_rule("--as: expected the name of one Unix account, such as postgres");
  return {};
}

}  // namespace

bool is_runbook_name(std::string_view name) {
  constexpr std::size_t max_name = 56;
  return name.size() <= max_name && is_service_name(name);
}

bool has_own_action(const MethodPath& path) {
  constexpr std::array<std::string_view, 5> methods{"start_command", "execute_command", "service_action",
                                                    "read_journal", "retry_job"};
  return is_job_follow_up(path) ||
         (path.service == "system" && std::ranges::find(methods, path.method) != methods.end());
}

std::string WantedAction::text() const {
  std::string whole = std::string(action_words.at(static_cast<std::size_t>(action))) + object.substr(0, 255);
  if (port != 0) whole += " --port " + std::to_string(port);
  return account.empty() ? whole : whole + " --as " + account.substr(0, 255);
}

Result<WantedAction> WantedAction::parse(std::string_view text) {
  const std::optional<Action> action = action_in(text);
  if (!action)
    return invalid_rule(
        fmt::format("action {}: expected run, shell, cp, forward, reboot, logs, audit, rights, mute, review, "
                    "unit:NAME, call:SERVICE/METHOD, "
                    "deploy:SERVICE, own:SERVICE or runbook:NAME",
                    text.substr(0, 64)));
  WantedAction act{.action = *action, .object = object_in(text)};
  if (act.action == Action::unit && !is_made_of(act.object, "@._:\\-*?[]!"))
    return invalid_rule("unit: expected the name of a unit or a glob, as in unit:nginx or 'unit:shop-*'");
  if (act.action == Action::call && !is_method_pattern(act.object))
    return invalid_rule("call: expected SERVICE/METHOD, as in call:shop/flush_cache or 'call:shop/*'");
  if (act.action == Action::deploy && !is_service_name(act.object))
    return invalid_rule("deploy: expected the name of one service, as in deploy:shop");
  if (act.action == Action::own && (!is_service_name(act.object) || act.object == "system"))
    return invalid_rule("own: expected the name of one service other than system, as in own:shop");
  if (act.action == Action::runbook && !is_runbook_name(act.object))
    return invalid_rule("runbook: expected the name of one runbook, as in runbook:vacuum");
  return act;
}

std::optional<Action> Rule::kind() const { return action_in(action); }

std::string Rule::owned_service() const { return kind() == Action::own ? object_in(action) : ""; }

bool Rule::covers(const WantedAction& act) const {
  const bool is_owner_deploying = kind() == Action::own && act.action == Action::deploy;
  if (kind() != act.action && !is_owner_deploying) return false;
  if (act.is_follow_up) return true;
  switch (act.action) {
    case Action::run:
    case Action::shell:
    case Action::cp: return !account.empty() && act.account == account;
    case Action::forward: return act.account.empty() && std::ranges::find(ports, act.port) != ports.end();
    case Action::reboot:
    case Action::audit:
    case Action::rights:
    case Action::mute:
    case Action::review:
    case Action::logs: return true;
    case Action::unit: return fits_glob(with_unit_suffix(object_in(action)), with_unit_suffix(act.object));
    case Action::call: {
      const Result<MethodPath> path = MethodPath::parse(act.object);
      return path && !has_own_action(*path) && fits_glob(object_in(action), path->text());
    }
    case Action::runbook:
    case Action::own:
    case Action::deploy: return act.object == object_in(action);
  }
  return false;
}

bool Rule::selects(const RuleMachine& machine) const { return SelectionView{nodes, labels}.selects(machine); }

bool Rule::is_like(const Rule& other) const {
  return action == other.action && account == other.account &&
         std::ranges::is_permutation(nodes, other.nodes) &&
         std::ranges::is_permutation(labels, other.labels) && std::ranges::is_permutation(ports, other.ports);
}

std::string Rule::selection_text() const { return SelectionView{nodes, labels}.text(); }

Result<void> Rule::check() const {
  const Result<WantedAction> act = WantedAction::parse(action);
  if (!act) return fail(act.error());
  if (const Result<MethodPath> path = MethodPath::parse(act->object);
      act->action == Action::call && path && has_own_action(*path))
    return invalid_rule(action +
                        ": this method has an action of its own; allow run, reboot, logs or unit:NAME");
  if (act->action == Action::forward && ports.empty())
    return invalid_rule("forward: the rule must name ports; add --port PORT");
  if (act->action != Action::forward && !ports.empty())
    return invalid_rule("--port: only rules for the action forward can name ports; omit --port");
  if (act->action == Action::rights && (!labels.empty() || nodes != std::vector<std::string>{"*"}))
    return invalid_rule(
        "rights: the list of users and rules belongs to the whole cluster; omit --node and --label");
  if (act->action == Action::review && (!labels.empty() || nodes != std::vector<std::string>{"*"}))
    return invalid_rule("review: a cluster file describes the whole cluster; omit --node and --label");
  if (auto checked = check_rule_account(*act, account); !checked) return checked;
  return SelectionView{nodes, labels}.check_terms();
}

bool Rule::amounts_to_root() const {
  return kind() == Action::deploy || account == "root" ||
         covers({.action = Action::unit, .object = "debug-shell"}) ||
         covers({.action = Action::unit, .object = "p2p-admin-root.socket"});
}

std::vector<std::string> Rule::warnings() const {
  std::vector<std::string> all;
  if (amounts_to_root())
    all.push_back(fmt::format(
        "this rule amounts to root access on the machines that it selects: {}",
        kind() == Action::deploy
            ? "a deployed service can run any code as the node's user, who can read the node's keys"
        : kind() == Action::unit
            ? "it includes systemd units that give root access, such as debug-shell.service, unless "
              "the setting system.services_allow excludes them"
            : "it names the account root"));
  if (kind() == Action::audit)
    all.emplace_back(
        "the audit log contains the commands of all users with their arguments, including any password typed "
        "there");
  if (kind() == Action::review)
    all.emplace_back(
        "this rule shows the plain values of all variables and the commands of all runbooks, including any "
        "password "
        "written there");
  for (const auto& [method, effect] : far_reaching_methods)
    if (covers({.action = Action::call, .object = std::string(method)}))
      all.push_back(fmt::format("this rule lets its user call {}, which {}", method, effect));
  return all;
}

}  // namespace p2p
