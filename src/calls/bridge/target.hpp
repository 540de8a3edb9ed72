// Target: where a call should run, parsed from a selector: empty or "auto", "local", a node id, a role
// ("coordinator", "role:worker") or a tag ("tag:disk=ssd"). A call runs on one node; globs are for
// broadcasts.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.hpp"
#include "base/threads/published.hpp"

namespace p2p {

struct Target {
  enum class Kind { any, local, node, role, tag };
  Kind kind = Kind::any;
  std::string_view name;   ///< node id, role or tag key; a view into the selector
  std::string_view value;  ///< of a tag; empty: any value

  /// invalid_params for a glob or an invalid selector.
  [[nodiscard]] static Result<Target> parse(std::string_view selector);
};

/// The tags that the operator gave this node (`disk=ssd`). They may change while calls are routed by them.
/// Threads: any.
class NodeTags {
 public:
  using Map = std::map<std::string, std::string, std::less<>>;

  void set(Map tags) { tags_.set(std::make_shared<const Map>(std::move(tags))); }
  /// An empty value matches any value.
  [[nodiscard]] bool has(std::string_view key, std::string_view value) const {
    const std::shared_ptr<const Map> tags = tags_.get();
    const auto found = tags->find(key);
    return found != tags->end() && (value.empty() || found->second == value);
  }

 private:
  Published<Map> tags_;
};

/// This node, as targets are compared with it.
struct LocalNode {
  std::string node_id;
  std::string role;                ///< "coordinator" or "worker"
  const NodeTags* tags = nullptr;  ///< null: no tags
};

/// Whether the target includes this node.
[[nodiscard]] bool runs_here(const Target& target, const LocalNode& self);

}  // namespace p2p
