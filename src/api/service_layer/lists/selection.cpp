#include "service_layer/lists/selection.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "bridge/selector_checks.hpp"
#include "fleet/broadcast.hpp"
#include "fleet/broadcast_options.hpp"

namespace p2p {
namespace {

/// The result of ApiSettings::match_facts, with remarks only about the nodes that `others` selects.
FactMatch fact_match_of(const Value& found, const NodeSelector& others, const NodeRows& rows) {
  const NodeSelector select = others.resolved(rows);
  std::set<std::string> selected;
  for (const NodeRow& row : rows)
    if (select.matches(row)) selected.insert(row.id);
  const auto items = [&](const char* name) {
    return found[name].is_array() ? found[name].as_array() : Array();
  };
  const auto is_selected = [&](const Value& id) {
    return id.is_string() && selected.contains(id.as_string());
  };
  FactMatch match;
  for (const Value& id : items("matching"))
    if (id.is_string()) match.ids.push_back(id.as_string());
  for (const Value& entry : items("lacking"))
    if (is_selected(entry["node_id"])) match.lacking.push_back(entry);
  for (const Value& id : items("stale"))
    if (is_selected(id)) match.stale.push_back(id);
  for (const Value& warning : items("warnings"))
    if (warning["nodes"].is_array() && std::ranges::any_of(warning["nodes"].as_array(), is_selected))
      match.warnings.push_back(warning["text"]);
  return match;
}

Result<void> check_fact_exclusions(const Value& found) {
  const Value& warnings = found["warnings"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    if (warnings[i]["unmatched_exclusion"] == Value(true))
      return fail(Errc::invalid_params, warnings[i]["text"].get<std::string>(),
                  Value{{"reason", "unmatched_exclusion"}});
  return {};
}

}  // namespace

void match_conditions(const ApiSettings& settings, NodeView& node, const Caller& by,
                      std::vector<std::string> conditions, NodeSelector others, ConditionSource source,
                      std::move_only_function<void(Result<FactMatch>)> done) {
  if (auto allowed = check_access(policies::read_cluster, by); !allowed) return done(fail(allowed.error()));
  if (!settings.match_facts)
    return done(
        fail(Errc::unavailable,
             "where: this node cannot select machines by their facts; select them by name or by label"));
  settings.match_facts(std::move(conditions), [&node, source, others = std::move(others),
                                               done = std::move(done)](const Result<Value>& found) mutable {
    if (!found) return done(fail(found.error()));
    if (auto valid = check_fact_exclusions(*found); !valid && source == ConditionSource::request)
      return done(fail(valid.error()));
    done(fact_match_of(*found, others, node.known_nodes()));
  });
}

void resolve_selection(const ApiSettings& settings, NodeView& node, const Caller& by, Value select,
                       ConditionSource source,
                       std::move_only_function<void(Result<ResolvedSelection>)> done) {
  Result<std::vector<std::string>> conditions = read_selector_values("where", std::as_const(select)["where"]);
  if (!conditions) return done(fail(conditions.error()));
  std::erase_if(select.make_object(), [](const Member& member) { return member.first == "where"; });
  Result<NodeSelector> others = read_selector(select);
  if (!others) return done(fail(others.error()));
  if (conditions->empty() || others->among)
    return done(fail(Errc::invalid_params,
                     "select.where: expected at least one condition, such as os.id=debian; it "
                     "cannot be combined with the field select.among"));
  match_conditions(settings, node, by, *std::move(conditions), *std::move(others), source,
                   [select = std::move(select), done = std::move(done)](Result<FactMatch> match) mutable {
                     if (!match) return done(fail(match.error()));
                     select.set("among", Array(match->ids.begin(), match->ids.end()));
                     done(ResolvedSelection{std::move(select), *std::move(match)});
                   });
}

Result<void> check_select_of_question(const Value& body, const NodeRows& rows) {
  if (body["select"] == Value::object()) return {};
  if (auto valid = check_select_member(body); !valid) return valid;
  return check_exclusions(exclusions_of(body["select"]), rows);
}

Result<std::vector<std::string>> selected_node_ids(const Value& select, const NodeRows& rows) {
  Result<NodeSelector> selector = read_targets(select);
  if (!selector) return fail(selector.error());
  BroadcastOptions options;
  options.select = *std::move(selector);
  options.include_left = true;
  if (options.select.empty()) options.include_self = true;
  std::vector<std::string> ids = choose_nodes(options, rows, {}).ids;
  if (ids.empty()) return fail(Errc::node_not_found, "no node matches", Value{{"hint", "p2p_admin nodes"}});
  return ids;
}

}  // namespace p2p
