#include "bridge/target.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool is_word(std::string_view text) {
  return !text.empty() && text.size() <= 128 && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  });
}

}  // namespace

Result<Target> Target::parse(std::string_view selector) {
  if (selector.empty() || selector == "auto") return Target{};
  if (selector == "local") return Target{Kind::local, {}, {}};
  if (selector.find_first_of("*?[") != selector.npos)
    return fail(Errc::invalid_params,
                "target: globs and ranges are not allowed, because a call runs on one node; use a broadcast "
                "to call all nodes that match");
  if (selector == "coordinator" || selector == "worker") return Target{Kind::role, selector, {}};
  if (selector.starts_with("role:")) {
    const std::string_view role = selector.substr(5);
    if (role == "coordinator" || role == "worker") return Target{Kind::role, role, {}};
    return fail(Errc::invalid_params, "target: unknown role; use role:coordinator or role:worker");
  }
  const bool is_prefixed = selector.starts_with("tag:");
  if (is_prefixed || selector.contains('=')) {  // no node id has an equals sign
    const std::string_view tag = is_prefixed ? selector.substr(4) : selector;
    const auto equals = tag.find('=');
    const std::string_view key = tag.substr(0, equals);
    const std::string_view value = equals == tag.npos ? std::string_view{} : tag.substr(equals + 1);
    if (is_word(key)) return Target{Kind::tag, key, value};
  } else if (is_word(selector)) {
    return Target{Kind::node, selector, {}};
  }
  return fail(Errc::invalid_params,
              "target: expected auto, local, a node id, coordinator, worker, role:NAME or tag:KEY=VALUE");
}

bool runs_here(const Target& target, const LocalNode& self) {
  switch (target.kind) {
    case Target::Kind::any:
    case Target::Kind::local: return true;
    case Target::Kind::node: return target.name == self.node_id;
    case Target::Kind::role: return target.name == self.role;
    case Target::Kind::tag: return self.tags != nullptr && self.tags->has(target.name, target.value);
  }
  return false;
}

}  // namespace p2p
