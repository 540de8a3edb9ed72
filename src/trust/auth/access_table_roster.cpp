// AccessTable: which coordinators there are, and which of them writes.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"

namespace p2p {

std::vector<AccessTable::Coordinator> AccessTable::coordinators() const {
  std::vector<Coordinator> current;
  for (const Coordinator& member : roster.members)
    if (current.empty() || member.epoch == node_epoch(member.node_id)) current.push_back(member);
  return current;
}

bool AccessTable::is_coordinator(std::string_view node_id) const {
  return std::ranges::count(coordinators(), node_id, &Coordinator::node_id) > 0;
}

bool AccessTable::uses_etcd() const {
  return !roster.group.empty() && coordinators().size() >= Roster::min_for_etcd;
}

Result<void> AccessTable::add_coordinator(Coordinator writer, const std::string& node_id,
                                          std::string address) {
  std::vector<Coordinator> members = coordinators();
  const bool had_group = uses_etcd();
  const bool is_repeated =
      std::erase_if(members, [&](const Coordinator& each) { return each.node_id == node_id; }) > 0;
  if (members.size() >= Roster::max_members)
    return fail(
        Errc::conflict,
        fmt::format("the cluster already has {} coordinators, which is the limit", Roster::max_members),
        Value{{"hint", "remove one first: p2p_admin coordinators rm NODE"}});
  if (had_group && !roster.is_group_active && !is_repeated)
    return fail(Errc::conflict,
                "the first three coordinators are still starting etcd, so no further one can join yet",
                Value{{"hint", "try again when 'p2p_admin coordinators' shows 3 of 3"}});
  if (const auto known = std::ranges::find(members, writer.node_id, &Coordinator::node_id);
      known != members.end()) {
    writer.unknown = known->unknown;
    members.erase(known);
  }
  members.insert(members.begin(), std::move(writer));
  members.push_back({node_id, std::move(address), node_epoch(node_id)});
  roster.members = std::move(members);
  ++roster.serial;
  if (had_group) return {};
  roster.group =
      roster.members.size() < Roster::min_for_etcd ? "" : fmt::format("{}-{}", last_writer(), version);
  roster.is_group_active = false;
  return {};
}

Result<void> AccessTable::make_writer(const std::string& node_id) {
  std::vector<Coordinator> members = coordinators();
  const auto own = std::ranges::find(members, node_id, &Coordinator::node_id);
  if (own == members.end()) return fail(Errc::conflict, node_id + " is not a coordinator");
  std::rotate(members.begin(), own, own + 1);
  roster.members = std::move(members);
  ++roster.serial;
  return {};
}

Result<void> AccessTable::recover_with(const std::string& node_id, WallTime now) {
  const std::vector<Coordinator> current = coordinators();
  const auto own = std::ranges::find(current, node_id, &Coordinator::node_id);
  if (own == current.end()) return fail(Errc::conflict, node_id + " is not a coordinator");
  for (const Coordinator& other : current) {
    if (other.node_id == node_id) continue;
    end_certificates_of(other.node_id, now);
    removed_nodes.back().is_forgotten = true;
  }
  roster = {
      .term = roster.term + 1, .serial = roster.serial + 1, .members = {*own}, .unknown = roster.unknown};
  return {};
}

}  // namespace p2p
