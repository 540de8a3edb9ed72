// Which nodes have to be upgraded before a change that earlier releases would not follow.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "feature/feature.hpp"
#include "model/protocol_level.hpp"

namespace p2p {

/// The live nodes below this protocol level, for a message; empty when there are none. `role`: empty for all.
[[nodiscard]] inline std::string earlier_nodes(const NodeContext& node, std::int64_t level,
                                               std::string_view role = {}) {
  constexpr std::size_t max_named = 10;
  const ClusterViewPtr view = node.peers.members();
  std::vector<std::string> names;
  for (const ClusterMember& member : view->members())
    if (member.is_node() && member.is_living() && (role.empty() || member.role() == role) &&
        node.view.row_of(member).level() < level)
      names.push_back(member.id);
  const std::size_t count = names.size();
  if (count > max_named) names.resize(max_named);
  return fmt::format("{}{}", fmt::join(names, ", "),
                     count > max_named ? fmt::format(" and {} more", count - max_named) : "");
}

}  // namespace p2p
