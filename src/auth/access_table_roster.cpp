// AccessTable: which coordinators there are, and which of them writes.
#include <algorithm>
#include <utility>

#include "auth/access_table.hpp"

namespace p2p {

std::vector<AccessTable::Coordinator> AccessTable::coordinators() const {
  std::vector<Coordinator> current;
  for (const Coordinator& member : roster.members)
    if (current.empty() || member.epoch == node_epoch(member.node_id)) current.push_back(member);
  return current;
}

Result<void> AccessTable::add_standby(Coordinator writer, const std::string& node_id, std::string address) {
  const std::vector<Coordinator> current = coordinators();
  if (current.size() == Roster::max_members && current.back().node_id != node_id)
    return fail(Errc::conflict,
                "the cluster already has the standby " + current.back().node_id + ", and can have only one",
                Value{{"hint", "remove it first: p2p_admin coordinators rm " + current.back().node_id}});
  roster.members = {std::move(writer), {node_id, std::move(address), node_epoch(node_id)}};
  ++roster.serial;
  return {};
}

Result<void> AccessTable::promote_standby(const std::string& node_id, WallTime now) {
  const std::vector<Coordinator> current = coordinators();
  const auto own = std::ranges::find(current, node_id, &Coordinator::node_id);
  if (own == current.end() || own == current.begin())
    return fail(Errc::conflict, node_id + " is not a standby coordinator");
  for (const Coordinator& other : current) {
    if (other.node_id == node_id) continue;
    end_certificates_of(other.node_id, now);
    removed_nodes.back().is_forgotten = true;
  }
  roster = {roster.term + 1, roster.serial + 1, {*own}};
  return {};
}

}  // namespace p2p
