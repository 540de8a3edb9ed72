#include "cli/connection/node_selection.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log/log.hpp"
#include "base/text/lower_case.hpp"
#include "bridge/name_ranges.hpp"
#include "bridge/selector_checks.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/connection/hints.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "fleet/broadcast.hpp"
#include "model/previous_release.hpp"
#include "service_layer/status/problem_texts.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_names_in_warning = 10;

/// The rows of /cluster/nodes; none when the token may not read them.
Result<NodeRows> fetch_node_rows(P2PClient& client) {
  Result<Value> document = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (document) return read_node_rows((*document)["nodes"]);
  if (document.error().code() == Errc::forbidden) return NodeRows();
  return fail(document.error());
}

std::vector<std::string> matching_ids(const NodeSelector& select, const NodeRows& rows) {
  std::vector<std::string> ids;
  for (const NodeRow& row : rows)
    if (select.matches(row)) ids.push_back(cell_text(row.id));
  return ids;
}

bool is_exclusion(const NodeSelector::Unmatched& entry) { return entry.term.starts_with('!'); }

std::string unmatched_text(const NodeSelector::Unmatched& entry) {
  const std::string text = fmt::format("--{} '{}'", entry.kind, entry.term);
  if (entry.members.empty()) return text + " matches no node";
  return text + ": no node matches " + names_text(entry.members, max_names_in_warning);
}

/// A node of 1.5.0 would act on the machines that the user meant to exclude.
Result<void> check_exclusions_for_older_node(const NodeSelector& select, const NodeRows& rows) {
  const auto is_older = [](const NodeRow& row) { return row.is_self && is_previous_release(row.level()); };
  return std::ranges::any_of(rows, is_older) ? check_exclusions(select, rows) : Result<void>();
}

/// One line for each fact and reason.
std::string fact_warnings(const Value& response) {
  std::map<std::string, std::vector<std::string>> lacking;
  if (const Value& entries = response["lacking"]; entries.is_array())
    for (const Value& entry : entries.as_array())
      lacking[cell_text(entry["key"]) + ": " + cell_text(entry["reason"])].push_back(
          cell_text(entry["node_id"]));
  std::string text;
  for (const auto& [why, ids] : lacking)
    text += fmt::format("note: --where leaves out {} ({})\n", names_text(ids, max_names_in_warning), why);
  if (const Value& warnings = response["where_warnings"]; warnings.is_array())
    for (const Value& warning : warnings.as_array()) text += "warning: --" + cell_text(warning) + '\n';
  std::vector<std::string> stale;
  if (const Value& ids = response["stale_facts"]; ids.is_array())
    for (const Value& id : ids.as_array()) stale.push_back(cell_text(id));
  if (!stale.empty())
    text += fmt::format(
        "warning: --where selects {} by a stale fact, whose value may have changed since it was collected; "
        "to collect it again, or see why that fails, run: p2p_admin facts --refresh\n",
        names_text(stale, max_names_in_warning));
  return text;
}

}  // namespace

Result<NodeSelector> names_and_tags(const Invocation& args) {
  NodeSelector select{
      .nodes = args.values_of("node"), .tags = args.values_of("tag"), .labels = args.values_of("label")};
  if (auto valid = select.check(); !valid) return fail(Errc::invalid_params, "--" + valid.error().message());
  return select;
}

Result<void> check_labels_and_facts(const Invocation& args, CliContext& cli, P2PClient& client) {
  if (!args.has("label") && !args.has("where")) return {};
  QueryBuilder query("/cluster/nodes");
  for (const char* key : {"node", "role", "label", "where", "tag"})  // commands redefine the other two
    for (const std::string& value : args.all(key)) query.add(key, value);
  query.add("fields", "node_id");
  query.add("limit", "1");
  const Result<Value> response = client.get(query.text());
  if (response) {
    cli.terminal.err(fact_warnings(*response));
    return {};
  }
  const Error& error = response.error();
  if (error.code() == Errc::forbidden && !args.has("where")) return {};
  if (error.detail()["reason"] == Value("unmatched_exclusion")) return {};  // the request itself decides
  if (error.code() != Errc::invalid_request) return fail(error);
  return fail(Errc::invalid_params, error.message(), error.detail());
}

Result<void> check_selection(const Invocation& args, CliContext& cli, NodeSession& session,
                             UnknownNodes unknown) {
  const Result<NodeSelector> select = names_and_tags(args);
  if (!select) return fail(select.error());
  for (const std::string& tag : select->tags)
    if (!expand_ranges(tag, NodeSelector::max_terms))
      cli.terminal.err("note: --tag '" + escape_control(tag) +
                       "': the brackets match a single digit, because tags have no numeric ranges\n");
  const auto excludes = [](const std::string& term) { return term.starts_with('!'); };
  const bool has_exclusion = std::ranges::any_of(select->nodes, excludes) ||
                             std::ranges::any_of(select->tags, excludes) ||
                             std::ranges::any_of(select->labels, excludes);
  if (select->nodes.empty() && !has_exclusion) return {};
  const Result<NodeRows> rows = fetch_node_rows(session.client());
  if (!rows) return fail(rows.error());
  if (rows->empty()) return {};
  if (auto valid = check_exclusions_for_older_node(*select, *rows); !valid) return valid;
  std::vector<NodeSelector::Unmatched> unmatched = select->unmatched(*rows);
  const auto is_unknown_name = [](const NodeSelector::Unmatched& entry) {
    return !is_exclusion(entry) && !is_pattern(entry.term);
  };
  const auto first_unknown = std::ranges::find_if(unmatched, is_unknown_name);
  if (first_unknown != unmatched.end() && unknown == UnknownNodes::refuse &&
      args.values_of("allow-empty").empty())
    return fail(with_node_hint(session.client(), first_unknown->term,
                               Error(Errc::node_not_found, "no node " + first_unknown->term)));
  if (unknown == UnknownNodes::warn)
    for (const std::string& text : absent_node_texts(select->nodes, *rows, Absent::both))
      cli.terminal.err("note: " + escape_control(text) + '\n');
  std::erase_if(unmatched, is_unknown_name);
  if (matching_ids(select->resolved(*rows), *rows).empty()) return {};  // and that no node matches
  for (const NodeSelector::Unmatched& entry : unmatched)
    if (!is_exclusion(entry) || !entry.members.empty())  // the node refuses the others
      cli.terminal.err("note: " + escape_control(unmatched_text(entry)) + '\n');
  return {};
}

void select_machines(const Invocation& args, Value& body) {
  Value select = selectors_of(args);
  if (select.size() == 0) select.set("nodes", Value::array({"*"}));
  body.set("select", std::move(select)).set("include_left", true).set("skip_off", true);
}

Value parse_amount(const std::string& text) {
  const bool digits = !text.empty() && text.size() < 8 &&
                      std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
  return digits ? Value(std::stoll(text)) : Value(text);
}

Value selectors_of(const Invocation& args) {
  constexpr std::pair<const char*, const char*> names[] = {
      {"node", "nodes"}, {"role", "role"},       {"label", "labels"}, {"where", "where"},
      {"tag", "tags"},   {"service", "service"}, {"status", "status"}};
  Value select = Value::object();
  for (const auto& [key, member] : names)
    if (args.has(key)) select.set(member, Value(Array(args.all(key).begin(), args.all(key).end())));
  return select;
}

void select_nodes(Value& body, const std::vector<std::string>& nodes) {
  body.set("select", Value{{"nodes", Value(Array(nodes.begin(), nodes.end()))}});
  body.set("include_self", nullptr);
}

}  // namespace p2p
