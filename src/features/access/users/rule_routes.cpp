#include "access/users/rule_routes.hpp"

#include <algorithm>
#include <memory>
#include <ranges>
#include <string>
#include <utility>

#include "access/access.hpp"
#include "access/route_checks.hpp"
#include "access/users/rule_plan.hpp"
#include "access/users/rule_texts.hpp"
#include "bridge/node_selector.hpp"
#include "bridge/selector_checks.hpp"
#include "feature/service_impact.hpp"
#include "fleet/broadcast.hpp"
#include "service_layer/lists/selection.hpp"
#include "service_layer/lists/where.hpp"

namespace p2p {
namespace {

void respond_rules(ApiContext& api, const Request& request, HttpExchange& exchange,
                   std::span<const User> users, bool only_counts = false) {
  const ClusterViewPtr machines = api.node.peers().machines();
  RuleDescriber describer(*machines);
  std::string text = R"({"rules":[)";  // as values, the names would take many times the memory
  for (const User& user : users)
    for (const Rule& rule : user.rules) {
      if (!text.ends_with('[')) text += ',';
      text += json::dump(to_response(describer.row(user, rule, only_counts)));
    }
  respond_text(api, request, exchange, text.append("]}"), "application/json");
}

/// With those of the user's groups.
std::vector<Rule> rules_in_force(const AccessTable& table, const User& user) {
  std::vector<Rule> rules;
  for (const Rule* rule : table.rules_of(user) | std::views::take(TokenOrigin::max_rules))
    rules.push_back(*rule);
  return rules;
}

void list_rules(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  if (auto admitted = admit_to_rights(api, request); !admitted)
    return respond_error(api, request, exchange, admitted.error());
  const bool only_counts = query->get("counts") == "1" || query->get("counts") == "true";
  if (!query->has("user")) return respond_rules(api, request, exchange, control->table()->users, only_counts);
  Result<User> user = user_named(*control->table(), query->get("user"));
  if (!user) return respond_error(api, request, exchange, user.error());
  user->rules = {rules_in_force(*control->table(), *user)};
  respond_rules(api, request, exchange, {&*user, 1}, only_counts);
}

void list_own_rules(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::span<const Rule> rules = api.runner.rights().rules_of(*request.caller);
  const User user{
      .name = request.caller->subject, .role = request.caller->role, .rules = {{rules.begin(), rules.end()}}};
  respond_rules(api, request, exchange, {&user, 1});
}

Result<void> prepare_rule(const AccessControl* control, const RuleRequest& request, const ChangeCall& call) {
  if (auto valid = check_nodes_and_labels(read_body(call.api, call.request).value_or(Value())); !valid)
    return valid;
  const Result<RulePlan> plan = plan_rule(*control->table(), request, call);
  return plan ? Result<void>() : fail(plan.error());
}

void add_rule(const AccessContext& node, AccessControl* control,
              const RouteChange<RuleRequest, RuleChange>& change) {
  // The table may have changed while the start was recorded.
  const Result<RulePlan> plan = plan_rule(*control->table(), change.body(), change.call());
  if (!plan) return change.done(fail(plan.error()));
  const Preview preview = preview_of(change.call());
  const auto done = [&node, change, preview, excess = excess_after(*control->table(), *plan),
                     changes_expiry = plan->changes_expiry](Result<RuleChange> added) {
    if (added) {
      add_new_rule_warnings(node, added->row);
      added->row.warnings.insert(added->row.warnings.end(), excess.begin(), excess.end());
      added->changes_expiry = changes_expiry;
      change.call().event.params = audited_rule(added->row);
    }
    ending(change, preview)(std::move(added));
  };
  if (!preview)
    return change_matching_user<RuleChange>(
        *control, plan->user.name, change.call(), done,
        [&](AccessDone<RuleChange> added) { control->add_rule(plan->user, plan->rule, std::move(added)); });
  if (auto possible = control->preview_rule(plan->user, plan->rule, *preview); !possible)
    return done(fail(possible.error()));
  done(RuleChange{.row = describe_rule(plan->user, plan->rule, *node.peers.machines()), .is_added = false});
}

/// Whether no other rule remains of those that have allowed the deployment.
bool depends_on_rule(const AccessTablePtr& table, const std::string& id, const ServiceCopies& service) {
  if (!service.credential) return false;
  const std::vector<std::string>& used = service.credential->rules;
  const User* const user = table->find_user(service.credential->subject);
  const auto remains = [&](const Rule& rule) {
    return rule.id != id && std::ranges::count(used, rule.id) > 0;
  };
  return user != nullptr && std::ranges::count(used, id) > 0 &&
         std::ranges::none_of(rules_in_force(*table, *user), remains);
}

void remove_rule(const AccessContext& node, AccessControl* control,
                 const RouteChange<NoBody, RuleChange>& change) {
  const std::string id = change.call().event.object;
  ImpactQuestion question{.change = {.revokes = std::bind_front(&depends_on_rule, control->table(), id)},
                          .options = ImpactOptions::of(change.call())};
  const Preview preview = preview_of(change.call());
  const auto remove = [control, id, change, preview](AccessDone<RuleChange> done) {
    const Result<RuleRow> row = control->find_rule(id);
    if (!row && !change.call().query.has("if_match"))
      return control->remove_rule(id, std::move(done), preview);
    if (!row) return done(fail(check_match("present", absent_digest, "rule " + id).error()));
    change_matching_user<RuleChange>(
        *control, row->user, change.call(), std::move(done),
        [&](AccessDone<RuleChange> removed) { control->remove_rule(id, std::move(removed), preview); });
  };
  const auto record = [change, preview](Result<RuleChange> removed) {
    if (removed) change.call().event.params = audited_rule(removed->row);
    ending(change, preview)(std::move(removed));
  };
  assess_change<RuleChange>(node, *node.maintenance, std::move(question), record, remove);
}

// ---------------------------------------------------------------- can

/// Without a name it is the caller, as far as the caller's token goes.
Result<CallerPtr> asked_user(const AccessControl& control, ApiContext& api, const Request& request,
                             const std::optional<std::string>& name) {
  const CallerPtr& caller = request.caller;
  if (!name || (caller->role != Role::admin && *name == caller->subject)) return caller;
  if (!admit_to_rights(api, request))
    return fail(Errc::forbidden, "asking about another user requires the admin role, or a rule for rights",
                Value{{"reason", "role"}});
  if (auto allowed = check_access(policies::read_rights, *caller, policies::read_rights.rules); !allowed)
    return fail(allowed.error());
  const Result<User> user = user_named(*control.table(), *name);
  if (!user) return fail(user.error());
  auto asked = std::make_shared<Caller>();
  asked->subject = user->name;
  asked->role = user->effective_role();
  asked->user_id = user->id();
  return asked;
}

Result<WantedAction> asked_act(const CanRequest& asked) {
  if (asked.action.size() + asked.account.size() > Rule::max_bytes)
    return fail(Errc::invalid_params,
                "the rule is longer than " + std::to_string(Rule::max_bytes) + " bytes");
  Result<WantedAction> act = WantedAction::parse(asked.action);
  if (!act) return act;
  if (is_pattern(act->object))
    return fail(Errc::invalid_params, asked.action + ": expected one unit or method, not a glob");
  if ((asked.port == 0) == (act->action == Action::forward))
    return fail(Errc::invalid_params,
                "--port: required for the action forward and not allowed for other actions; give a port only "
                "with forward");
  if (act->action == Action::call && has_own_action(MethodPath::parse(act->object).value_or(MethodPath())))
    return fail(
        Errc::invalid_params,
        asked.action + ": this method has an action of its own; ask about run, reboot, logs or unit:NAME");
  act->account = asked.account;
  act->port = asked.port;
  return act;
}

Result<Role> role_for(const ApiContext& api, const WantedAction& act) {
  if (act.action != Action::call) return Role::admin;
  const CatalogueViewPtr offers = api.node.catalogue();
  if (const OfferedMethod* const method = offers->describe(act.object)) return method->policy.role;
  return fail(Errc::method_not_found, "no node offers " + act.object, Value{{"hint", "p2p_admin methods"}});
}

Result<Rights::Nodes> asked_nodes(const ApiContext& api, Action action, const NodeSelector& select) {
  if ((action == Action::rights || action == Action::review) && select.empty())
    return Rights::Nodes{api.settings.self.node_id};
  BroadcastOptions options;
  options.select = select;
  options.include_left = true;
  if (options.select.empty()) options.include_self = true;
  Rights::Nodes nodes = choose_nodes(options, api.node.known_nodes(), {}).ids;
  if (nodes.empty()) return fail(Errc::node_not_found, "no node matches", Value{{"hint", "p2p_admin nodes"}});
  const ClusterViewPtr machines = api.node.peers().machines();
  for (const std::string& id : nodes)
    if (machines->find(id) == nullptr) return fail(Errc::node_not_found, "no node " + id);
  return nodes;
}

Result<CanResponse> answer_can(const AccessControl& control, ApiContext& api, const Request& request) {
  const Result<Value> body = read_body(api, request);
  const Result<CanRequest> asked = body ? from_request<CanRequest>(*body) : fail(body.error());
  if (!asked) return fail(asked.error());
  if (auto valid = check_select_of_question(*body, api.node.known_nodes()); !valid)
    return fail(valid.error());
  const Result<CallerPtr> user = asked_user(control, api, request, asked->user);
  const Result<WantedAction> act = user ? asked_act(*asked) : fail(user.error());
  const Result<Role> needed = act ? role_for(api, *act) : fail(act.error());
  const Result<Rights::Nodes> nodes =
      needed ? asked_nodes(api, act->action, asked->select) : fail(needed.error());
  if (!nodes) return fail(nodes.error());
  std::vector<CanDecision> rows;
  for (const RuleMachine& machine : rule_machines(api.node.peers().machines().get(), *nodes))
    rows.push_back(describe_decision(api.runner.rights(), *user, *act, *needed, machine));
  const bool is_allowed = std::ranges::all_of(rows, &CanDecision::is_allowed);
  return CanResponse{(*user)->subject, act->text(), is_allowed, std::move(rows)};
}

void ask_can(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<CanResponse> answer =
      control == nullptr ? fail(no_users()) : answer_can(*control, api, request);
  if (!answer) return respond_error(api, request, exchange, answer.error());
  respond_json(api, request, exchange, to_response(*answer));
}

}  // namespace

std::vector<Route> rule_routes(const AccessContext& node, AccessControl* control) {
  constexpr RoutePolicy read_own{.min_role = Role::viewer, .scope = "read:cluster"};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/admin/rules", .handler = bound(&list_rules, control),
       .policy = policies::reviewable(policies::read_rights), .query = {"user", "counts"},
       .doc = {.id = "listRules", .tag = "Access", .summary = "List the rules of all users",
               .parameters = {{"user", "user_name"}},
               .response_type = &RuleList::document,
               .errors = {Errc::not_found, Errc::unavailable}}},
      checked_first(needs_users(control), change_route<RuleRequest, RuleChange>(
        {.verb = "POST", .pattern = "/admin/rules",
         .policy = policies::manage_access, .query = {"if_match"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "addRule", .tag = "Access", .summary = "Allow a user one action on some machines",
                 .description = "`added` is false after a dry run, and when the user has this rule already; its expiry is then replaced.",
                 .example = R"({"user": "eve", "action": "unit:nginx", "labels": ["team=shop"]})",
                 .errors = {Errc::invalid_params, Errc::not_found, Errc::conflict, Errc::unavailable}}},
        "rule.add", std::bind_front(&add_rule, std::cref(node), control), std::bind_front(&prepare_rule, control))),
      addition_batch_route(node, control),
      checked_first(needs_users(control), change_route<NoBody, RuleChange>(
        {.verb = "DELETE", .pattern = "/admin/rules/{id}",
         .policy = policies::reviewable(policies::manage_access), .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "removeRule", .tag = "Access", .summary = "Remove a rule and stop the running calls, jobs and sessions that it allowed",
                 .parameters = {{"id", "rule_id"}},
                 .errors = {Errc::not_found, Errc::unavailable}}},
        "rule.remove", std::bind_front(&remove_rule, std::cref(node), control), &prepare_removal)),
      {.verb = "GET", .pattern = "/auth/rules", .handler = &list_own_rules, .policy = read_own,
       .doc = {.id = "listOwnRules", .tag = "Access", .summary = "List the rules that apply to the caller's access token",
               .response_type = &RuleList::document}},
      {.verb = "POST", .pattern = "/auth/can", .handler = with_where(bound(&ask_can, control)), .policy = read_own,
       .reads_dry_run = true,
       .doc = {.id = "can", .tag = "Access", .summary = "Check whether a user may do an action on some machines",
               .description = "Asking about another user requires the admin role, or a rule for `rights`. `select` chooses the machines, with the same selectors as in a broadcast.",
               .example = R"({"user": "eve", "action": "unit:nginx", "select": {"nodes": ["db-1"]}})",
               .body_type = &CanRequest::document, .response_type = &CanResponse::document,
               .errors = {Errc::invalid_params, Errc::not_found, Errc::node_not_found, Errc::method_not_found,
                          Errc::unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
