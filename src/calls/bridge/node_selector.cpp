#include "bridge/node_selector.hpp"

#include <algorithm>
#include <set>

#include <fnmatch.h>

#include "base/text/lower_case.hpp"
#include "bridge/name_ranges.hpp"
#include "model/labels.hpp"

namespace p2p {
namespace {

constexpr std::string_view known_roles[] = {"coordinator", "worker"};
constexpr std::string_view known_states[] = {"alive", "suspected", "dead", "left", "draining", "degraded"};

template <class Words>
bool contains(const Words& words, std::string_view word) {
  return std::ranges::find(words, word) != std::ranges::end(words);
}

bool has_tag(const Labels& tags, const std::string& wanted) {
  const auto equals = wanted.find('=');
  const auto value = tags.find(std::string_view(wanted).substr(0, equals));
  if (value == tags.end()) return false;
  return equals == wanted.npos || matches_glob(wanted.substr(equals + 1), value->second);
}

/// `pairs`: the tags or the labels of a node.
bool has_all(const Labels& pairs, const std::vector<std::string>& terms) {
  return std::ranges::all_of(terms, [&](const std::string& term) {
    return term.starts_with('!') ? !has_tag(pairs, term.substr(1)) : has_tag(pairs, term);
  });
}

bool matches_any(const std::vector<std::string>& globs, const std::string& value) {
  return std::ranges::any_of(globs, [&](const std::string& glob) { return matches_glob(glob, value); });
}

bool matches_any_or_empty(const std::vector<std::string>& wanted, const std::string& value) {
  return wanted.empty() || matches_any(wanted, value);
}

/// Entries with `!` exclude nodes. If there are only such entries, all other nodes match.
bool matches_id(const std::vector<std::string>& wanted, const std::string& id) {
  if (id.empty()) return false;
  bool matched = false, has_includes = false;
  for (const std::string& glob : wanted) {
    const bool excludes = glob.starts_with('!');
    if (excludes && matches_glob(glob.substr(1), id)) return false;
    has_includes = has_includes || !excludes;
    matched = matched || (!excludes && matches_glob(glob, id));
  }
  return matched || !has_includes;
}

bool announces(const std::vector<std::string>& services, const std::vector<std::string>& wanted) {
  return std::ranges::any_of(services, [&](const std::string& name) { return matches_any(wanted, name); });
}

std::string_view without_exclusion_mark(std::string_view term) {
  return term.substr(term.starts_with('!') ? 1 : 0);
}

/// The names of a term's ranges. One that `check` refuses stands for itself.
std::vector<std::string> members_of(std::string_view term) {
  const std::string_view name = without_exclusion_mark(term);
  return expand_ranges(name, NodeSelector::max_terms).value_or(std::vector{std::string(name)});
}

std::string first_label(const std::string& name) { return name.substr(0, name.find('.')); }

/// Finds the nodes that a user means by a name or glob.
class NodeNames {
 public:
  explicit NodeNames(const NodeRows& rows) {
    for (const NodeRow& row : rows) nodes_.push_back({row.id, lower_case(row.hostname.value_or(""))});
  }

  /// Ids or a glob that select these nodes; empty when there are none. The first rule that finds a node decides.
  [[nodiscard]] std::vector<std::string> find(const std::string& given) const {
    if (matches_an_id(given)) return {given};
    std::string name = lower_case(given);
    if (name.ends_with('.')) name.pop_back();
    if (name != given && matches_an_id(name)) return {name};
    if (name.empty()) return {};
    if (!name.contains('.')) return is_pattern(name) ? std::vector<std::string>() : on_host(name);
    std::vector<std::string> ids = ids_where([&](const Node& node) { return matches_glob(name, node.host); });
    return ids.empty() ? without_domain(name) : ids;
  }

 private:
  struct Node {
    std::string id, host;
  };

  template <class Predicate>
  [[nodiscard]] std::vector<std::string> ids_where(Predicate holds) const {
    std::vector<std::string> ids;
    for (const Node& node : nodes_)
      if (holds(node)) ids.push_back(node.id);
    return ids;
  }

  [[nodiscard]] bool matches_an_id(const std::string& glob) const {
    return std::ranges::any_of(nodes_, [&](const Node& node) { return matches_glob(glob, node.id); });
  }

  /// By a host name without a domain, unless hosts of several domains have it.
  [[nodiscard]] std::vector<std::string> on_host(const std::string& name) const {
    std::set<std::string> hosts;
    for (const Node& node : nodes_)
      if (node.host.starts_with(name) && first_label(node.host) == name) hosts.insert(node.host);
    const std::string& host = hosts.size() == 1 ? *hosts.begin() : name;
    return ids_where([&](const Node& node) { return node.host == host; });
  }

  /// By a full host name, among the machines that do not know their domain.
  [[nodiscard]] std::vector<std::string> without_domain(const std::string& name) const {
    const std::string label = first_label(name);
    const bool is_address = name.find_first_not_of("0123456789.*") == name.npos;
    const bool names_only_domain = label.find_first_not_of("*?") == label.npos;  // *.eu.example.com
    if (is_address || names_only_domain) return {};
    std::vector<std::string> ids = ids_where([&](const Node& node) {
      return !node.host.contains('.') && !node.id.contains('.') && matches_glob(label, node.id);
    });
    if (!ids.empty()) return ids;
    return ids_where([&](const Node& node) { return node.host == label; });
  }

  std::vector<Node> nodes_;
};

/// A glob that matches only `name`. Unlike an id, it is no error when it matches nothing.
std::string as_optional_name(std::string name) {
  if (is_pattern(name)) return name;
  return name.insert(name.size() - 1, "[") + ']';
}

Result<void> check_node_ranges(const std::vector<std::string>& nodes) {
  std::size_t names = 0;
  for (const std::string& term : nodes) {
    const auto members = expand_ranges(without_exclusion_mark(term), NodeSelector::max_terms);
    if (!members)
      return fail(Errc::invalid_request, "node: '" + term.substr(0, 64) + "': " + members.error().message());
    names += members->size();
    if (names > NodeSelector::max_terms)
      return fail(Errc::invalid_request, "node: the ranges expand to more than " +
                                             std::to_string(NodeSelector::max_terms) + " names");
  }
  return {};
}

/// Brackets with ascending digits, such as [1-35], are ambiguous in a name. In a tag they are a glob.
std::string without_digit_classes(std::string_view tag) {
  std::string rest;
  for (auto close = tag.find(']'); close != tag.npos; close = tag.find(']')) {
    const std::size_t open = tag.rfind('[', close);
    std::string digits(open == tag.npos ? "" : tag.substr(open + 1, close - open - 1));
    std::erase(digits, '-');
    const bool is_class = !digits.empty() && digits.find_first_not_of("0123456789") == digits.npos &&
                          std::ranges::adjacent_find(digits, std::greater_equal()) == digits.end();
    rest += tag.substr(0, is_class ? open : close + 1);
    tag.remove_prefix(close + 1);
  }
  return rest.append(tag);
}

/// All tags or labels must match, so a range cannot be written as several of them. One of single digits is a glob too.
Result<void> check_no_ranges(const std::string& kind, const std::vector<std::string>& tags) {
  constexpr std::size_t most_values = 100;
  for (const std::string& tag : tags) {
    const std::string glob = kind == "tag" ? without_digit_classes(tag) : tag;
    const auto values = expand_ranges(glob, most_values);
    const auto is_matched = [&](const std::string& value) {
      return value == glob || matches_glob(glob, value);
    };
    if (!values || !std::ranges::all_of(*values, is_matched))
      return fail(Errc::invalid_request,
                  kind + ": '" + tag.substr(0, 64) + "': " + kind +
                      "s do not support numeric ranges; use a glob such as [1-9] or 1?");
  }
  return {};
}

/// An exclusion that no label can match, such as `!env=prod,team=shop`, would select every node.
Result<void> check_label_term(std::string_view term) {
  const std::string_view pair = without_exclusion_mark(term), key = pair.substr(0, pair.find('='));
  const std::string_view value = pair.substr(std::min(pair.size(), key.size() + 1));
  if (key == pair || is_pattern(value) ? check_label_key(key) : check_label(key, value)) return {};
  return fail(Errc::invalid_request, "label: '" + std::string(term.substr(0, 64)) +
                                         "': expected one KEY, KEY=VALUE or !KEY=VALUE, such as env=prod");
}

}  // namespace

bool matches_glob(const std::string& glob, const std::string& text) {
  if (glob.find_first_of("*?[\\") == glob.npos) return glob == text;
  return ::fnmatch(glob.c_str(), text.c_str(), 0) == 0;
}

bool NodeSelector::is_status(std::string_view word) { return contains(known_states, word); }

Result<void> NodeSelector::check() const {
  for (const auto* words : {&nodes, &roles, &status, &tags, &services, &labels})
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
  for (const std::string& term : labels)
    if (auto valid = check_label_term(term); !valid) return valid;
  if (auto valid = check_node_ranges(nodes); !valid) return valid;
  if (auto valid = check_no_ranges("label", labels); !valid) return valid;
  return check_no_ranges("tag", tags);
}

NodeSelector NodeSelector::resolved(const NodeRows& rows) const {
  NodeSelector plain = *this;
  if (nodes.empty()) return plain;
  plain.nodes.clear();
  const NodeNames known(rows);
  for (const std::string& term : nodes) {
    const std::string mark = term.starts_with('!') ? "!" : "";
    for (const std::string& member : members_of(term)) {
      std::vector<std::string> names = known.find(member);
      if (names.empty())
        names = {is_pattern(term) ? as_optional_name(lower_case(member)) : lower_case(member)};
      for (const std::string& name : names) plain.nodes.push_back(mark + name);
    }
  }
  return plain;
}

std::vector<NodeSelector::Unmatched> NodeSelector::unmatched(const NodeRows& rows) const {
  std::vector<Unmatched> found;
  const NodeNames known(rows);
  for (const std::string& term : nodes) {
    std::vector<std::string> members = members_of(term);
    const auto matched =
        std::erase_if(members, [&](const std::string& member) { return !known.find(member).empty(); });
    if (matched == 0)
      found.push_back({.term = term});
    else if (!members.empty())
      found.push_back({.term = term, .members = std::move(members)});
  }
  const auto add_exclusions = [&](const auto& terms, std::string_view kind, Labels NodeRow::* member) {
    for (const std::string& term : terms) {
      const auto is_excluded = [&](const NodeRow& row) { return has_tag(row.*member, term.substr(1)); };
      if (term.starts_with('!') && std::ranges::none_of(rows, is_excluded))
        found.push_back({.term = term, .kind = kind});
    }
  };
  add_exclusions(labels, "label", &NodeRow::labels);
  add_exclusions(tags, "tag", &NodeRow::tags);
  return found;
}

bool NodeSelector::matches(const NodeRow& node) const {
  return matches_id(nodes, node.id) && (!among || among->contains(node.id)) &&
         matches_any_or_empty(roles, node.role) &&
         (status.empty() || matches_any_or_empty(status, node.status) ||
          matches_any_or_empty(status, node.state)) &&
         has_all(node.tags, tags) && has_all(node.labels, labels) &&
         (services.empty() || announces(node.services, services));
}

Value NodeSelector::selectable_part(const NodeRow& node) {
  const Value whole = to_response(node);
  Value part = Value::object();
  for (const char* name : {"node_id", "role", "status", "state", "tags", "labels", "services"})
    part.set(name, whole[name]);
  return part;
}

std::vector<std::string> NodeSelector::exact_ids() const {
  std::vector<std::string> exact;
  std::set<std::string_view> known;
  for (const std::string& id : nodes)
    if (!id.starts_with('!') && !is_pattern(id) && known.insert(id).second) exact.push_back(id);
  return exact;
}

}  // namespace p2p
