#include "bridge/node_selector.hpp"

#include <algorithm>
#include <set>

#include <fnmatch.h>

namespace p2p {
namespace {

constexpr std::string_view known_roles[] = {"coordinator", "worker"};
constexpr std::string_view known_states[] = {"alive", "suspected", "dead", "left", "draining", "degraded"};

template <class Words>
bool contains(const Words& words, std::string_view word) {
  return std::ranges::find(words, word) != std::ranges::end(words);
}

bool has_tag(const Value& tags, const std::string& wanted) {
  const auto equals = wanted.find('=');
  const Value* value = tags.find(std::string_view(wanted).substr(0, equals));
  if (value == nullptr) return false;
  return equals == wanted.npos ||
         (value->is_string() && matches_glob(wanted.substr(equals + 1), value->as_string()));
}

bool matches_any(const std::vector<std::string>& globs, const Value& value) {
  return value.is_string() && std::ranges::any_of(globs, [&](const std::string& glob) {
           return matches_glob(glob, value.as_string());
         });
}

bool matches_any_or_empty(const std::vector<std::string>& wanted, const Value& value) {
  return wanted.empty() || matches_any(wanted, value);
}

/// Entries with `!` exclude nodes. If there are only such entries, all other nodes match.
bool matches_id(const std::vector<std::string>& wanted, const Value& id) {
  if (!id.is_string()) return false;
  bool matched = false, has_includes = false;
  for (const std::string& glob : wanted) {
    const bool excludes = glob.starts_with('!');
    if (excludes && matches_glob(glob.substr(1), id.as_string())) return false;
    has_includes = has_includes || !excludes;
    matched = matched || (!excludes && matches_glob(glob, id.as_string()));
  }
  return matched || !has_includes;
}

bool announces(const Value& services, const std::vector<std::string>& wanted) {
  return services.is_array() && std::ranges::any_of(services.as_array(), [&](const Value& name) {
           return matches_any(wanted, name);
         });
}

}  // namespace

bool matches_glob(const std::string& glob, const std::string& text) {
  if (glob.find_first_of("*?[\\") == glob.npos) return glob == text;
  return ::fnmatch(glob.c_str(), text.c_str(), 0) == 0;
}

bool NodeSelector::is_status(std::string_view word) { return contains(known_states, word); }

Result<void> NodeSelector::check() const {
  for (const auto* words : {&nodes, &roles, &status, &tags, &services})
    if (words->size() > max_terms)
      return fail(Errc::invalid_request,
                  "too many values: a selector may have " + std::to_string(max_terms) + " of each kind");
  for (const std::string& role : roles)
    if (!contains(known_roles, role))
      return fail(Errc::invalid_request, "role: expected coordinator or worker");
  for (const std::string& word : status)
    if (!is_status(word))
      return fail(Errc::invalid_request,
                  "status: expected alive, suspected, dead, left, draining or degraded");
  return {};
}

bool NodeSelector::matches(const Value& node) const {
  const auto tagged = [&](const std::string& tag) {
    return tag.starts_with('!') ? !has_tag(node["tags"], tag.substr(1)) : has_tag(node["tags"], tag);
  };
  return matches_id(nodes, node["node_id"]) && matches_any_or_empty(roles, node["role"]) &&
         (status.empty() || matches_any_or_empty(status, node["status"]) ||
          matches_any_or_empty(status, node["state"])) &&
         std::ranges::all_of(tags, tagged) && (services.empty() || announces(node["services"], services));
}

Value NodeSelector::selectable_part(const Value& node) {
  Value part = Value::object();
  for (const char* name : {"node_id", "role", "status", "state", "tags", "services"})
    if (const Value* member = node.find(name)) part.set(name, *member);
  return part;
}

std::vector<std::string> NodeSelector::exact_ids() const {
  std::vector<std::string> exact;
  std::set<std::string_view> known;
  for (const std::string& id : nodes)
    if (!id.starts_with('!') && id.find_first_of("*?[") == id.npos && known.insert(id).second)
      exact.push_back(id);
  return exact;
}

}  // namespace p2p
