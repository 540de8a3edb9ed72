// NodeSelector: selects nodes by id or glob, role, tag, service and state. Lists use it as a filter,
// broadcasts to choose nodes.
//
// A node must match all kinds that are given. Of several ids, roles, services or states one must match, of
// several tags all. A leading `!` excludes an id or a tag.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct NodeSelector {
  static constexpr std::size_t max_terms = 4096;  ///< values of each kind
  std::vector<std::string> nodes{}, roles{}, tags{}, services{}, status{};

  /// invalid_request for an unknown role or status, and for too many values.
  [[nodiscard]] Result<void> check() const;
  /// `node` is a row of /cluster/nodes.
  [[nodiscard]] bool matches(const Value& node) const;
  /// The members of such a row that `matches` reads.
  [[nodiscard]] static Value selectable_part(const Value& node);
  [[nodiscard]] bool empty() const noexcept {
    return nodes.empty() && roles.empty() && tags.empty() && services.empty() && status.empty();
  }
  /// The entries of `nodes` that are ids and not globs.
  [[nodiscard]] std::vector<std::string> exact_ids() const;

  [[nodiscard]] static bool is_status(std::string_view word);
};

/// Whether `text` matches the glob (`*`, `?`, `[abc]`).
[[nodiscard]] bool matches_glob(const std::string& glob, const std::string& text);

}  // namespace p2p
