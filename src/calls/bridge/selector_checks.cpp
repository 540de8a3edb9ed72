#include "bridge/selector_checks.hpp"

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <p2p/detail/nearest.hpp>

#include "bridge/node_names.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_quoted_selector = 64;

bool is_blank_selector(std::string_view text) {
  const std::vector<std::string> names = split_node_names(text);
  return names.empty() || std::ranges::count(names, std::string("!")) > 0;
}

bool names_nothing(const Value& value) {
  return value.is_null() || (value.is_string() && is_blank_selector(value.as_string()));
}

std::unexpected<Error> empty_selector_error(std::string_view name, std::string_view what) {
  return fail(Errc::invalid_params,
              fmt::format("{}: {}, so it is unclear which machines are meant; give it a value",
                          name.substr(0, max_quoted_selector), what),
              Value{{"reason", "empty_selector"}});
}

std::vector<std::string> excluding_terms(const Value& terms) {
  std::vector<std::string> found;
  for (const Value& term : terms.is_array() ? terms.as_array() : Array{terms}) {
    if (!term.is_string()) continue;
    if (std::string text = bare_node_name(term.as_string()); text.starts_with('!'))
      found.push_back(std::move(text));
  }
  return found;
}

/// Names are stored as `resolved` writes them.
bool is_stored_exclusion(const NodeSelector::Unmatched& entry, const NodeSelector& stored) {
  if (entry.kind == "label") return std::ranges::count(stored.labels, entry.term) > 0;
  if (entry.kind == "tag") return std::ranges::count(stored.tags, entry.term) > 0;
  const auto is_stored = [&](const std::string& term) { return std::ranges::count(stored.nodes, term) > 0; };
  return is_stored(entry.term) ||
         std::ranges::all_of(NodeSelector{.nodes = {entry.term}}.resolved({}).nodes, is_stored);
}

Error unmatched_exclusion_error(const NodeSelector::Unmatched& entry, const NodeRows& rows) {
  const std::string term = entry.term.substr(0, max_quoted_selector);
  Error error(Errc::invalid_params,
              fmt::format("{} '{}': matches no machine, so it would exclude nothing; correct or remove it",
                          entry.kind, term),
              Value{{"reason", "unmatched_exclusion"}});
  if (entry.kind != "node") return error;
  std::vector<std::string_view> ids;
  for (const NodeRow& row : rows) ids.push_back(row.id);
  if (const std::string close = nearest(term.substr(1), ids); !close.empty())
    error.with("hint", "did you mean '!" + close + "'?");
  return error;
}

}  // namespace

Result<void> check_selector_value(std::string_view name, const Value& value) {
  if (value.is_null()) return empty_selector_error(name, "the selector is null");
  if (names_nothing(value) || value == Value::array() || value == Value::object())
    return empty_selector_error(name, "the selector is empty");
  if (value.is_array() && std::ranges::any_of(value.as_array(), names_nothing))
    return empty_selector_error(name, "an item of the selector is empty or null");
  return {};
}

Result<void> check_selector_list(std::string_view name, std::string_view list) {
  Array items;
  for (const auto item : std::views::split(list, ','))
    items.emplace_back(std::string(item.begin(), item.end()));
  return check_selector_value(name, items.size() > 1 ? Value(std::move(items)) : Value(list));
}

Result<void> check_nodes_and_labels(const Value& body) {
  for (const char* name : {"nodes", "labels"}) {
    const Value* const given = body.find(name);
    if (given == nullptr || *given == Value::array()) continue;
    if (auto valid = check_selector_value(name, *given); !valid) return valid;
  }
  return {};
}

Result<void> check_select_member(const Value& body) {
  for (const char* name : {"select", "target_role"}) {
    const Value* const given = body.find(name);
    if (given == nullptr) continue;
    if (auto valid = check_selector_value(name, *given); !valid) return valid;
  }
  const Value& select = body["select"];
  if (!select.is_object()) return {};
  if (select.size() == 1 && select["nodes"] == Value::array())
    return fail(Error(Errc::node_not_found, "nodes: the list is empty, so no node matches")
                    .with("reason", "no_match")
                    .with("hint", R"(name at least one node, or select all nodes with ["*"])"));
  for (const auto& [name, value] : select.as_object()) {
    if (name == "among" && value.is_array()) continue;  // the result of `where`; an empty one matches nothing
    if (auto valid = check_selector_value("select." + name, value); !valid) return valid;
  }
  return {};
}

NodeSelector exclusions_of(const Value& select) {
  return {.nodes = excluding_terms(select["nodes"]),
          .tags = excluding_terms(select["tags"]),
          .labels = excluding_terms(select["labels"])};
}

Result<void> check_exclusions(const NodeSelector& select, const NodeRows& rows, const NodeSelector& stored) {
  NodeSelector exclusions{.nodes = select.nodes, .tags = select.tags, .labels = select.labels};
  std::erase_if(exclusions.nodes, [](const std::string& term) { return !term.starts_with('!'); });
  if (exclusions.empty()) return {};
  if (auto valid = exclusions.check(); !valid) return fail(Errc::invalid_params, valid.error().message());
  for (const NodeSelector::Unmatched& entry : exclusions.unmatched(rows))
    if (entry.members.empty() && !is_stored_exclusion(entry, stored))
      return fail(unmatched_exclusion_error(entry, rows));
  return {};
}

Result<void> check_id_exclusions(const std::vector<std::string>& nodes, NodeRows rows) {
  for (NodeRow& row : rows) row.hostname.reset();
  return check_exclusions(NodeSelector{.nodes = nodes}, rows);
}

}  // namespace p2p
