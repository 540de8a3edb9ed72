#include "fleet/broadcast_options.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <string_view>
#include <utility>

#include <p2p/detail/nearest.hpp>

#include "bridge/node_names.hpp"
#include "bridge/selector_checks.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_timeout_ms = 3'600'000;

std::unexpected<Error> invalid_value(std::string_view key, const char* expected) {
  return fail(Errc::invalid_params, std::string(key) + ": expected " + expected);
}

/// A text or a list of texts.
Result<std::vector<std::string>> parse_texts(std::string_view key, const Value& value) {
  std::vector<std::string> all;
  if (value.is_string()) return std::vector{value.as_string()};
  if (!value.is_array()) return invalid_value(key, "a string or a list of strings");
  for (const Value& item : value.as_array()) {
    if (!item.is_string()) return invalid_value(key, "a list of strings");
    all.push_back(item.as_string());
  }
  return all;
}

Result<Batch> parse_quorum(std::string_view key, const Value& value) {
  if (value == Value("majority")) return Batch{.majority = true};
  if (Result<Batch> count = Batch::read(value, key)) return count;
  return invalid_value(key, R"(a number, "60%" or "majority")");
}

Result<std::chrono::milliseconds> parse_milliseconds(std::string_view key, const Value& value) {
  if (value.kind() != Value::Kind::integer || value.as_int() < 0 || value.as_int() > max_timeout_ms)
    return invalid_value(key, "milliseconds, 0 to 3600000");
  return std::chrono::milliseconds(value.as_int());
}

Result<bool> parse_flag(std::string_view key, const Value& value) {
  if (value.kind() != Value::Kind::boolean) return invalid_value(key, "true or false");
  return value.as_bool();
}

/// Stores a parsed value in its member.
template <class To, class From>
Result<void> assign(To& member, Result<From> read) {
  if (!read) return fail(std::move(read.error()));
  member = *std::move(read);
  return {};
}

template <class Target>
using Reader = std::function<Result<void>(Target&, std::string_view key, Value& value)>;
template <class Target>
struct Key {
  std::string_view name;
  Reader<Target> read;
};

/// Parses the members of an object. A member that is null counts as absent.
template <class Target, std::size_t Size>
Result<void> read_members(Target& target, Value& object, const std::array<Key<Target>, Size>& keys) {
  if (!object.is_object()) return fail(Errc::invalid_request, "expected an object");
  for (Member& member : object.make_object()) {
    const auto key = std::ranges::find(keys, member.first, &Key<Target>::name);
    if (key == keys.end()) {
      std::vector<std::string_view> known;
      for (const auto& known_key : keys) known.push_back(known_key.name);
      Error error(Errc::invalid_request, "unknown member " + member.first.substr(0, 64));
      if (const std::string close = nearest(member.first, known); !close.empty())
        error.with("hint", "did you mean " + close + "?");
      return fail(std::move(error));
    }
    if (member.second.is_null()) continue;
    if (auto read = key->read(target, member.first, member.second); !read) return read;
  }
  return {};
}

/// `select.role` and `target_role` both name roles, and a node must match both.
Result<void> narrow_roles(NodeSelector& select, std::string_view key, const Value& value) {
  Result<std::vector<std::string>> roles = parse_texts(key, value);
  if (!roles || select.roles.empty()) return assign(select.roles, std::move(roles));
  if (roles->empty()) return {};
  std::erase_if(select.roles, [&](const std::string& role) { return std::ranges::count(*roles, role) == 0; });
  if (!select.roles.empty()) return {};
  return fail(Errc::node_not_found, "target_role and select.role name different roles, so no node matches",
              Value{{"reason", "no_match"}});
}

const std::array selector_keys = std::to_array<Key<NodeSelector>>({
    {"nodes",
     [](NodeSelector& to, auto key, Value& value) {
       Result<void> read = assign(to.nodes, parse_texts(key, value));
       for (std::string& name : to.nodes) name = bare_node_name(name);
       return read;
     }},
    {"role",
     [](NodeSelector& to, auto key, Value& value) { return narrow_roles(to, key, value); }},
    {"tags",
     [](NodeSelector& to, auto key, Value& value) { return assign(to.tags, parse_texts(key, value)); }},
    {"service",
     [](NodeSelector& to, auto key, Value& value) { return assign(to.services, parse_texts(key, value)); }},
    {"status",
     [](NodeSelector& to, auto key, Value& value) { return assign(to.status, parse_texts(key, value)); }},
    {"labels",
     [](NodeSelector& to, auto key, Value& value) { return assign(to.labels, parse_texts(key, value)); }},
    {"among",
     [](NodeSelector& to, auto key, Value& value) -> Result<void> {
       const Result<std::vector<std::string>> ids = parse_texts(key, value);
       if (!ids) return fail(ids.error());
       to.among.emplace(ids->begin(), ids->end());
       return {};
     }},
    // The routes of the HTTP API replace it before they parse the request (service_layer/lists/where.hpp).
    {"where",
     [](NodeSelector&, auto, Value&) -> Result<void> {
       return fail(Errc::invalid_params,
                   "select.where: this request cannot select by facts; select by name or by label");
     }},
});

using Options = BroadcastOptions;

/// Clients of the first implementation put what is for the node among the parameters: `_target_domain`.
void take_target(Options& options) {
  if (!options.params.is_object()) return;
  options.target_domain = options.params["_target_domain"];
  std::erase_if(options.params.make_object(),
                [](const Member& parameter) { return parameter.first.starts_with("_target_"); });
}

const std::array option_keys = std::to_array<Key<Options>>({
    {"method",
     [](Options& to, auto key, Value& value) -> Result<void> {
       if (!value.is_string()) return invalid_value(key, "a string");
       to.method = value.as_string();
       return {};
     }},
    {"params",
     [](Options& to, auto key, Value& value) -> Result<void> {
       if (!value.is_object() && !value.is_array()) return invalid_value(key, "an object or an array");
       to.params = std::move(value);
       take_target(to);
       return {};
     }},
    {"select", [](Options& to, auto, Value& value) { return read_members(to.select, value, selector_keys); }},
    {"target_role",
     [](Options& to, auto key, Value& value) { return narrow_roles(to.select, key, value); }},
    {"include_self", [](Options& to, auto key, Value& value) { return assign(to.include_self, parse_flag(key, value)); }},
    {"include_left", [](Options& to, auto key, Value& value) { return assign(to.include_left, parse_flag(key, value)); }},
    {"skip_off", [](Options& to, auto key, Value& value) { return assign(to.skip_off, parse_flag(key, value)); }},
    {"timeout_ms", [](Options& to, auto key, Value& value) { return assign(to.node_timeout, parse_milliseconds(key, value)); }},
    {"total_timeout_ms",
     [](Options& to, auto key, Value& value) { return assign(to.total_timeout, parse_milliseconds(key, value)); }},
    {"batch", [](Options& to, auto key, Value& value) { return assign(to.batch, Batch::read(value, key)); }},
    {"batch_wait_ms", [](Options& to, auto key, Value& value) { return assign(to.batch_wait, parse_milliseconds(key, value)); }},
    {"max_failures",
     [](Options& to, auto key, Value& value) { return assign(to.max_failures, Batch::read(value, key)); }},
    {"first",
     [](Options& to, auto key, Value& value) -> Result<void> {
       const Result<Batch> read = Batch::read(value, key);
       if (!read || read->percent || read->number == 0) return invalid_value(key, "a number of at least 1");
       to.first = read->number;
       return {};
     }},
    {"quorum", [](Options& to, auto key, Value& value) { return assign(to.quorum, parse_quorum(key, value)); }},
    {"order",
     [](Options& to, auto key, Value& value) -> Result<void> {
       if (value != Value("random")) return invalid_value(key, "\"random\", or nothing");
       to.random_order = true;
       return {};
     }},
    {"strict_select", [](Options& to, auto key, Value& value) { return assign(to.is_strict, parse_flag(key, value)); }},
    {"detached", [](Options& to, auto key, Value& value) { return assign(to.is_detached, parse_flag(key, value)); }},
    {"dry_run", [](Options& to, auto key, Value& value) { return assign(to.dry_run, parse_flag(key, value)); }},
});

Result<void> check_targets(const NodeSelector& select, bool lists_nodes) {
  if (auto valid = select.check(); !valid)
    return fail(Errc::invalid_params, "select." + valid.error().message());
  // An empty selector matches every node, which is never what a computed list that came out empty means.
  if (lists_nodes && select.empty())
    return fail(Error(Errc::node_not_found, "nodes: the list is empty, so no node matches")
                    .with("reason", "no_match")
                    .with("hint", R"(name at least one node, or select all nodes with ["*"])"));
  return {};
}

}  // namespace

Result<NodeSelector> read_targets(Value select) {
  NodeSelector selector;
  if (select.is_null()) return selector;
  const bool lists_nodes = std::as_const(select)["nodes"].is_array();
  if (auto read = read_members(selector, select, selector_keys); !read) return fail(std::move(read.error()));
  if (auto valid = check_targets(selector, lists_nodes); !valid) return fail(std::move(valid.error()));
  return selector;
}

Value MemberCodec<NodeSelector>::write(const NodeSelector& select) {
  Value value = Value::object();
  const auto add = [&](const char* key, const std::vector<std::string>& words) {
    if (!words.empty()) value.set(key, Array(words.begin(), words.end()));
  };
  add("nodes", select.nodes);
  add("role", select.roles);
  add("tags", select.tags);
  add("service", select.services);
  add("status", select.status);
  add("labels", select.labels);
  if (select.among) value.set("among", Array(select.among->begin(), select.among->end()));
  return value;
}

Result<NodeSelector> read_selector(Value select) {
  NodeSelector selector;
  if (auto read = read_members(selector, select, selector_keys); !read) return fail(std::move(read.error()));
  if (auto valid = selector.check(); !valid)
    return fail(Errc::invalid_params, "select." + valid.error().message());
  return selector;
}

Result<std::vector<std::string>> read_selector_values(std::string_view key, const Value& value) {
  return parse_texts(key, value);
}

Result<BroadcastOptions> BroadcastOptions::read(Value body) {
  BroadcastOptions options;
  const bool lists_nodes = std::as_const(body)["select"]["nodes"].is_array();
  if (auto read = read_members(options, body, option_keys); !read) return fail(std::move(read.error()));
  if (options.method.empty())
    return fail(Errc::invalid_request, "method: missing",
                Value{{"hint", "for example \"method\": \"system/ping\""}});
  if (options.first && options.quorum)
    return fail(Errc::invalid_params,
                "the broadcast options first and quorum cannot be combined; use only one of them");
  if (auto valid = check_targets(options.select, lists_nodes); !valid) return fail(std::move(valid.error()));
  return options;
}

Result<BroadcastOptions> read_broadcast_request(Value body, const NodeRows& rows) {
  if (auto valid = check_select_member(body); !valid) return fail(std::move(valid.error()));
  Result<BroadcastOptions> options = BroadcastOptions::read(std::move(body));
  if (!options) return options;
  if (auto valid = check_exclusions(options->select, rows); !valid) return fail(std::move(valid.error()));
  if (!options->is_strict) return options;
  if (const auto unmatched = NodeSelector{.nodes = options->select.nodes}.unmatched(rows); !unmatched.empty())
    return fail(Errc::invalid_params, "select: '" + unmatched.front().term +
                                          "', or a part of it, matches no node; correct or remove it");
  return options;
}

}  // namespace p2p
