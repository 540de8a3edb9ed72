#include "access/rule_routes.hpp"

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

#include "access/access.hpp"
#include "access/change_outcome.hpp"
#include "access/rule_texts.hpp"
#include "bridge/node_selector.hpp"
#include "feature/job_spec.hpp"
#include "feature/service_impact.hpp"
#include "fleet/broadcast.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/audit_start.hpp"
#include "service_layer/lists/where.hpp"

namespace p2p {
namespace {

Result<Value> read_rule_body(const ApiContext& api, const Request& request,
                             std::initializer_list<std::string_view> members) {
  Result<Value> body = read_body(api, request);
  if (!body) return body;
  // A misspelt restriction must not make a wider rule.
  for (const Member& member : body->as_object())
    if (std::ranges::find(members, member.first) == members.end())
      return fail(Errc::invalid_request, "unknown member " + member.first.substr(0, 64));
  return body;
}

Result<User> user_named(const AccessControl& control, const Value& name) {
  if (!name.is_string()) return fail(Errc::invalid_params, "user: expected the name of a user");
  const AccessTablePtr table = control.table();
  if (const User* const user = table->find_user(name.as_string())) return *user;
  return fail(Errc::not_found, "no user " + name.as_string().substr(0, 64),
              Value{{"hint", "p2p_admin user ls"}});
}

/// NodeSelector writes the members of a range as globs, such as web-1[0], which are hard to read in a list.
std::string without_single_digit_classes(std::string glob) {
  for (std::size_t at = glob.find('['); at != std::string::npos; at = glob.find('[', at + 1))
    if (at + 2 < glob.size() && glob[at + 1] >= '0' && glob[at + 1] <= '9' && glob[at + 2] == ']')
      glob.replace(at, 3, 1, glob[at + 1]);
  return glob;
}

/// Ranges are expanded. Host names are not resolved, because a machine chooses its own.
Result<Rule> read_new_rule(Value body) {
  const Result<Rule> written = Rule::read(body);
  if (!written) return written;
  const NodeSelector names{.nodes = written->nodes};
  if (auto valid = names.check(); !valid) return fail(Errc::invalid_params, valid.error().message());
  Array globs;
  for (const std::string& glob : names.resolved({}).nodes)
    globs.emplace_back(without_single_digit_classes(glob));
  Result<Rule> rule = Rule::read(body.set("nodes", Value(std::move(globs))));
  if (!rule) return rule;
  if (auto checked = rule->check(); !checked) return fail(checked.error());
  return rule;
}

Result<void> set_expiry(Rule& rule, const Value& ttl, WallTime now) {
  constexpr std::chrono::seconds longest = std::chrono::days(3650);
  if (ttl.is_null()) return {};
  if (ttl.kind() != Value::Kind::integer || ttl.as_int() < 1 || ttl.as_int() > longest.count())
    return fail(Errc::invalid_params, "ttl_seconds (--expires): expected a time from 1 second to 3650 days");
  rule.expires = std::chrono::ceil<std::chrono::seconds>(now) + std::chrono::seconds(ttl.as_int());
  // The table stores the time as part of the action, where it counts for the rule's size.
  const Result<Rule> stored = Rule::read(rule.to_value().set("action", "until:0000000000:" + rule.action));
  return stored ? Result<void>() : fail(stored.error());
}

Value with_new_rule_warnings(const AccessContext& node, Value row) {
  const Result<WantedAction> act = WantedAction::parse(row["action"].as_string());
  if (act && act->action == Action::runbook && !node.jobs->check_runbook(act->object, false))
    row.set("warnings", Value(row["warnings"])
                            .push_back("there is no runbook " + act->object +
                                       "; the rule applies as soon as one has this name"));
  return with_secret_warning(node, std::move(row));
}

void respond_rules(ApiContext& api, const Request& request, HttpExchange& exchange,
                   std::span<const User> users, bool only_counts = false) {
  const ClusterViewPtr machines = api.node.peers().machines();
  RuleDescriber describer(*machines);
  std::string text = R"({"rules":[)";  // as values, the names would take many times the memory
  for (const User& user : users)
    for (const Rule& rule : user.rules) {
      if (!text.ends_with('[')) text += ',';
      text += json::dump(describer.row(user, rule, only_counts));
    }
  respond_text(api, request, exchange, text.append("]}"), "application/json");
}

void list_rules(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  const bool only_counts = query->get("counts") == "1" || query->get("counts") == "true";
  if (!query->has("user")) return respond_rules(api, request, exchange, control->table()->users, only_counts);
  const Result<User> user = user_named(*control, query->get("user"));
  if (!user) return respond_error(api, request, exchange, user.error());
  respond_rules(api, request, exchange, {&*user, 1}, only_counts);
}

void list_own_rules(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::span<const Rule> rules = api.runner.rights().rules_of(*request.caller);
  const User user{
      .name = request.caller->subject, .role = request.caller->role, .rules = {rules.begin(), rules.end()}};
  respond_rules(api, request, exchange, {&user, 1});
}

/// Responds when the outcome is in the audit log.
NodeDone recorded_rule_change(ApiContext& api, const Request& request, HttpExchange& exchange,
                              AuditEvent event) {
  return [&api, event = std::move(event),
          respond = responder(api, request, exchange)](Result<Value> done) mutable {
    if (done) {
      const Value& rule = (*done)["rule"];
      event.params = Value::object();
      if (!rule["expires"].is_null()) event.params.set("expires", rule["expires"]);
      for (const char* name : {"id", "user", "action", "nodes", "labels", "as", "ports"})
        event.params.set(name, rule[name]);
    }
    api.node.audit().record_outcome(event, with_change_outcome(std::move(done)), respond);
  };
}

void add_rule(const AccessContext& node, AccessControl* control, ApiContext& api, const Request& request,
              HttpExchange& exchange) {
  const auto refuse = [&](const Error& error) { respond_error(api, request, exchange, error); };
  if (control == nullptr) return refuse(no_users());
  const Result<Value> body = read_rule_body(
      api, request, {"user", "action", "nodes", "labels", "as", "ports", "dry_run", "ttl_seconds"});
  if (!body) return refuse(body.error());
  const Value& dry_run = (*body)["dry_run"];
  if (!dry_run.is_null() && dry_run.kind() != Value::Kind::boolean)
    return refuse(Error(Errc::invalid_params, "dry_run: expected true or false"));
  if (auto allowed = api.node.leadership().check_may_write(); !allowed) return refuse(allowed.error());
  Result<Rule> rule = read_new_rule(*body);
  const Result<User> user = rule ? user_named(*control, (*body)["user"]) : fail(rule.error());
  if (!user) return refuse(user.error());
  rule->created = api.clock.wall();
  rule->created_by = request.caller->subject;
  const auto same = std::ranges::find_if(user->rules, [&](const Rule& each) { return each.is_like(*rule); });
  if (same != user->rules.end()) *rule = *same;
  const std::optional<WallTime> before = std::exchange(rule->expires, std::nullopt);
  if (auto valid = set_expiry(*rule, (*body)["ttl_seconds"], api.clock.wall()); !valid)
    return refuse(valid.error());
  const bool changes_expiry = same != user->rules.end() && before != rule->expires;
  if (dry_run == Value(true)) {
    Value row = describe_rule(*user, *rule, *api.node.peers().machines());
    return respond_json(api, request, exchange,
                        Value{{"rule", with_new_rule_warnings(node, std::move(row))},
                              {"added", false},
                              {"expiry_changed", changes_expiry}});
  }
  const std::string object = user->name + ' ' + rule->action;
  if (!is_start_recorded(api, request, exchange, "rule.add", object)) return;
  NodeDone done = recorded_rule_change(api, request, exchange, make_audit_event(request, "rule.add", object));
  control->add_rule(*user, *rule,
                    [&node, changes_expiry, done = std::move(done)](Result<Value> added) mutable {
                      if (added)
                        added->set("rule", with_new_rule_warnings(node, (*added)["rule"]))
                            .set("expiry_changed", changes_expiry);
                      done(std::move(added));
                    });
}

/// Whether no other rule remains of those that have allowed the deployment.
bool depends_on_rule(const AccessTablePtr& table, const std::string& id, const ServiceCopies& service) {
  if (!service.credential) return false;
  const std::vector<std::string>& used = service.credential->rules;
  const User* const user = table->find_user(service.credential->subject);
  const auto remains = [&](const Rule& rule) {
    return rule.id != id && std::ranges::count(used, rule.id) > 0;
  };
  return user != nullptr && std::ranges::count(used, id) > 0 && std::ranges::none_of(user->rules, remains);
}

void remove_rule(const AccessContext& node, AccessControl* control, ApiContext& api, const Request& request,
                 HttpExchange& exchange) {
  if (control == nullptr) return respond_error(api, request, exchange, no_users());
  const auto options = ImpactOptions::read(api, request, exchange);
  if (!options) return;
  const std::string id(request.path_params[0].substr(0, 64));
  const ImpactQuestion question{
      .change = {.revokes = std::bind_front(&depends_on_rule, control->table(), id)}, .options = *options};
  if (options->is_dry_run)
    return assess_impact(
        node, *node.placements, question, responder(api, request, exchange),
        [control, id](const ServiceImpact&, NodeDone done) { done(control->find_rule(id)); });
  if (!is_start_recorded(api, request, exchange, "rule.remove", id)) return;
  assess_impact(
      node, *node.placements, question,
      recorded_rule_change(api, request, exchange, make_audit_event(request, "rule.remove", id)),
      [control, id](const ServiceImpact&, NodeDone done) { control->remove_rule(id, std::move(done)); });
}

// ---------------------------------------------------------------- can

/// Without a name it is the caller, as far as the caller's token goes.
Result<CallerPtr> asked_user(const AccessControl& control, const CallerPtr& caller, const Value& name) {
  if (caller->role != Role::admin && !name.is_null() && name != Value(caller->subject))
    return fail(Errc::forbidden, "asking about another user requires the admin role",
                Value{{"reason", "role"}});
  if (name.is_null() || caller->role != Role::admin) return caller;
  if (auto allowed = check_access(policies::manage_access, *caller); !allowed) return fail(allowed.error());
  const Result<User> user = user_named(control, name);
  if (!user) return fail(user.error());
  auto asked = std::make_shared<Caller>();
  asked->subject = user->name;
  asked->role = user->role;
  asked->user_id = user->id();
  return asked;
}

Result<WantedAction> read_asked_act(const Value& body) {
  const Result<Rule> words =
      Rule::read({{"action", body["action"]},
                  {"as", body["as"]},
                  {"ports", body["port"].is_null() ? Value() : Value::array({body["port"]})}});
  Result<WantedAction> act = words ? WantedAction::parse(words->action) : fail(words.error());
  if (!act) return act;
  if (is_pattern(act->object))
    return fail(Errc::invalid_params, words->action + ": expected one unit or method, not a glob");
  if (words->ports.empty() == (act->action == Action::forward))
    return fail(Errc::invalid_params,
                "--port: required for the action forward and not allowed for other actions; give a port only "
                "with forward");
  if (act->action == Action::call && has_own_action(MethodPath::parse(act->object).value_or(MethodPath())))
    return fail(
        Errc::invalid_params,
        words->action + ": this method has an action of its own; ask about run, reboot, logs or unit:NAME");
  act->account = words->account;
  if (!words->ports.empty()) act->port = words->ports.front();
  return act;
}

Result<Role> role_for(const ApiContext& api, const WantedAction& act) {
  if (act.action != Action::call) return Role::admin;
  const CatalogueViewPtr offers = api.node.catalogue();
  if (const OfferedMethod* const method = offers->describe(act.object)) return method->policy.role;
  return fail(Errc::method_not_found, "no node offers " + act.object, Value{{"hint", "p2p_admin methods"}});
}

Result<Rights::Nodes> asked_nodes(const ApiContext& api, const Value& select) {
  Result<BroadcastOptions> options = BroadcastOptions::read({{"method", "system/ping"}, {"select", select}});
  if (!options) return fail(options.error());
  options->include_left = true;
  if (options->select.empty()) options->include_self = true;
  Rights::Nodes nodes = choose_nodes(*options, api.node.known_nodes(), {}).ids;
  if (nodes.empty()) return fail(Errc::node_not_found, "no node matches", Value{{"hint", "p2p_admin nodes"}});
  const ClusterViewPtr machines = api.node.peers().machines();
  for (const std::string& id : nodes)
    if (machines->find(id) == nullptr) return fail(Errc::node_not_found, "no node " + id);
  return nodes;
}

Result<Value> answer_can(const AccessControl& control, const ApiContext& api, const Request& request) {
  const Result<Value> body = read_rule_body(api, request, {"user", "action", "as", "port", "select"});
  if (!body) return body;
  const Result<CallerPtr> user = asked_user(control, request.caller, (*body)["user"]);
  const Result<WantedAction> act = user ? read_asked_act(*body) : fail(user.error());
  const Result<Role> needed = act ? role_for(api, *act) : fail(act.error());
  const Result<Rights::Nodes> nodes = needed ? asked_nodes(api, (*body)["select"]) : fail(needed.error());
  if (!nodes) return fail(nodes.error());
  Array rows;
  for (const RuleMachine& machine : rule_machines(api.node.peers().machines().get(), *nodes))
    rows.push_back(describe_decision(api.runner.rights(), *user, *act, *needed, machine));
  const bool is_allowed =
      std::ranges::all_of(rows, [](const Value& row) { return row["allowed"].as_bool(); });
  return Value{{"user", (*user)->subject},
               {"action", act->text()},
               {"allowed", is_allowed},
               {"nodes", Value(std::move(rows))}};
}

void ask_can(AccessControl* control, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> answer = control == nullptr ? fail(no_users()) : answer_can(*control, api, request);
  answer ? respond_json(api, request, exchange, *answer)
         : respond_error(api, request, exchange, answer.error());
}

constexpr std::string_view rule_list_schema = R"({"type": "object", "required": ["rules"], "properties": {
  "rules": {"type": "array", "items": {"type": "object",
    "required": ["id", "user", "action", "nodes", "labels", "as", "ports", "warnings"], "properties": {
    "id": {"type": "string"}, "user": {"type": "string"}, "action": {"type": "string"},
    "nodes": {"type": "array", "items": {"type": "string"}}, "labels": {"type": "array", "items": {"type": "string"}},
    "as": {"type": ["string", "null"]}, "ports": {"type": "array", "items": {"type": "integer"}},
    "created": {"type": "string"}, "created_by": {"type": "string"}, "expires": {"type": ["string", "null"]},
    "machines": {"type": "array", "items": {"type": "string"}, "description": "The machines that it selects now; absent only with `counts`"},
    "machine_count": {"type": "integer"},
    "warnings": {"type": "array", "items": {"type": "string"}}}}}}})";
constexpr std::string_view rule_change_schema = R"({"type": "object", "required": ["rule"], "properties": {
  "rule": {"type": "object", "description": "As in the list of rules"}, "added": {"type": "boolean"},
  "expiry_changed": {"type": "boolean"}, "dry_run": {"type": "boolean"},
  "service_losses": {"$ref": "#/components/schemas/ServiceLosses"}, "warnings": {"type": "array", "items": {"type": "string"}},
  "confirmed": {"type": "integer"}, "unreachable": {"type": "array", "items": {"type": "string"}},
  "slow": {"type": "array", "items": {"type": "string"}}}})";

}  // namespace

std::vector<Route> rule_routes(const AccessContext& node, AccessControl* control) {
  constexpr RoutePolicy read_own{.min_role = Role::viewer, .scope = "read:cluster"};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/admin/rules", .handler = bound(&list_rules, control),
       .policy = policies::manage_access, .query = {"user", "counts"},
       .doc = {.id = "listRules", .tag = "Access", .summary = "List the rules of all users",
               .parameters = {{"user", "user_name"}}, .response = rule_list_schema,
               .errors = {Errc::not_found, Errc::unavailable}}},
      {.verb = "POST", .pattern = "/admin/rules", .handler = std::bind_front(&add_rule, std::cref(node), control),
       .policy = policies::manage_access, .needs_writer = true, .accepts_idempotency_key = true,
       .doc = {.id = "addRule", .tag = "Access", .summary = "Allow a user one action on some machines",
               .description = "`added` is false after a dry run, and when the user has this rule already; its expiry is then replaced.",
               .body = R"({"type": "object", "required": ["user", "action"], "properties": {
                 "user": {"type": "string"}, "action": {"type": "string"},
                 "nodes": {"type": "array", "items": {"type": "string"}},
                 "labels": {"type": "array", "items": {"type": "string"}}, "as": {"type": "string"},
                 "ports": {"type": "array", "items": {"type": "integer"}}, "dry_run": {"type": "boolean"},
                 "ttl_seconds": {"type": "integer", "description": "Without it, the rule does not expire"}}})",
               .example = R"({"user": "eve", "action": "unit:nginx", "labels": ["team=shop"]})",
               .response = rule_change_schema,
               .errors = {Errc::invalid_params, Errc::not_found, Errc::conflict, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/admin/rules/{id}", .handler = std::bind_front(&remove_rule, std::cref(node), control),
       .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true,
       .doc = {.id = "removeRule", .tag = "Access", .summary = "Remove a rule and stop the running calls, jobs and sessions that it allowed",
               .parameters = {{"id", "rule_id"}}, .response = rule_change_schema,
               .errors = {Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/auth/rules", .handler = &list_own_rules, .policy = read_own,
       .doc = {.id = "listOwnRules", .tag = "Access", .summary = "List the rules that apply to the caller's access token",
               .response = rule_list_schema}},
      {.verb = "POST", .pattern = "/auth/can", .handler = with_where(bound(&ask_can, control)), .policy = read_own,
       .doc = {.id = "can", .tag = "Access", .summary = "Check whether a user may do an action on some machines",
               .description = "Asking about another user requires the admin role. `select` chooses the machines, with the same selectors as in a broadcast.",
               .body = R"({"type": "object", "required": ["action"], "properties": {
                 "user": {"type": "string"}, "action": {"type": "string"}, "as": {"type": "string"},
                 "port": {"type": "integer"}, "select": {"type": "object"}}})",
               .example = R"({"user": "eve", "action": "unit:nginx", "select": {"nodes": ["db-1"]}})",
               .response = R"({"type": "object", "required": ["user", "action", "allowed", "nodes"], "properties": {
                 "user": {"type": "string"}, "action": {"type": "string"}, "allowed": {"type": "boolean"},
                 "nodes": {"type": "array", "items": {"type": "object", "properties": {
                   "node_id": {"type": "string"}, "allowed": {"type": "boolean"},
                   "rule": {"type": ["string", "null"]}, "reason": {"type": "string"}}}}}})",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::node_not_found, Errc::method_not_found,
                          Errc::unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p
