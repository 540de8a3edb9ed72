#include "tests/simulation/services/view.hpp"

#include "model/protocol_level.hpp"

namespace p2p::sim {

NodeRows SimView::known_nodes() const {
  const ClusterViewPtr machines = node_.gossip.machines();
  NodeRows rows;
  rows.reserve(machines->members().size());
  for (const ClusterMember& member : machines->members()) rows.push_back(row_of(member));
  return rows;
}

NodeRow SimView::self() const { return row_of(*node_.gossip.members()->find(node_.machine.id)); }

NodeRow SimView::row_of(const ClusterMember& member) const {
  const std::string status(status_name(member.status));
  const bool is_draining = member.is_self ? is_drained_ : member.draining();
  const std::string state = is_draining ? "draining" : "ready";
  return {.id = member.id,
          .address = member.id,
          .role = std::string(member.role()),
          .status = status,
          .state = member.status == MemberStatus::alive ? state : status,
          .metadata = {.protocol_level = protocol_level, .instance = std::string(member.tag("inst"))},
          .labels = member.labels,
          .is_self = member.is_self};
}

}  // namespace p2p::sim
