#include "feature/retagging.hpp"

#include <algorithm>
#include <set>

#include "config/config_keys.hpp"
#include "fleet/left_data.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr const char* node_tags_setting = "node.tags";

Labels tags_in_setting(const Value& text) {
  Labels tags;
  if (!text.is_string()) return tags;
  const Result<Value> table = value_of_text(*find_config_key(node_tags_setting), text.as_string());
  if (!table || !table->is_object()) return tags;
  for (const auto& [name, value] : table->as_object()) tags[name] = string_or_empty(value);
  return tags;
}

}  // namespace

bool changes_node_tags(const Value& changes) { return changes.find(node_tags_setting) != nullptr; }

Risks retagging_risks(const Availability& now, const NodeRows& rows, std::span<const std::string> ids,
                      const Value& changes) {
  if (!changes_node_tags(changes)) return {};
  const Labels tags = tags_in_setting(changes[node_tags_setting]);
  const std::set<std::string> selected(ids.begin(), ids.end());
  Disruption change;
  for (const NodeRow& row : rows)
    if (selected.contains(row.id)) change.relabelled.emplace(row.id, row).first->second.tags = tags;
  Risks risks = last_copy_risks(losses_of(now, change));
  std::ranges::move(relabelling_data_risks(now, change), std::back_inserter(risks));
  return risks;
}

}  // namespace p2p
