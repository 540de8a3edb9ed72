// AccessTable: its list of hubs.
#include <algorithm>

#include <fmt/format.h>

#include "auth/access_table.hpp"

namespace p2p {

std::vector<AccessTable::Hub> AccessTable::hubs() const {
  std::vector<Hub> current = hub_list.members;
  std::erase_if(current, [this](const Hub& hub) { return hub.epoch != node_epoch(hub.node_id); });
  return current;
}

std::optional<AccessTable::Hub> AccessTable::find_hub(std::string_view node_id) const {
  for (Hub& hub : hubs())
    if (hub.node_id == node_id) return std::move(hub);
  return std::nullopt;
}

Result<void> AccessTable::set_hub(Hub hub) {
  std::vector<Hub> members = hubs();
  std::erase_if(members, [&hub](const Hub& other) { return other.node_id == hub.node_id; });
  if (const auto same = std::ranges::find(members, hub.address, &Hub::address); same != members.end())
    return fail(
        Errc::conflict, fmt::format("{} is the address of the hub {}", hub.address, same->node_id),
        Value{{"hint", "each hub needs an address of its own, because machines connect to all of them"}});
  if (members.size() >= HubList::max_members)
    return fail(Errc::conflict, fmt::format("the cluster has {} hubs, which is the limit", members.size()),
                Value{{"hint", "remove one first: p2p_admin hub rm NODE"}});
  hub.epoch = node_epoch(hub.node_id);
  if (const std::optional<Hub> known = find_hub(hub.node_id)) hub.unknown = known->unknown;
  members.push_back(std::move(hub));
  std::ranges::sort(members, {}, &Hub::node_id);
  hub_list.members = std::move(members);
  ++hub_list.serial;
  return {};
}

Result<void> AccessTable::remove_hub(std::string_view node_id) {
  std::vector<Hub> members = hubs();
  if (std::erase_if(members, [node_id](const Hub& hub) { return hub.node_id == node_id; }) == 0)
    return fail(Errc::not_found, fmt::format("{:.64} is not a hub", node_id),
                Value{{"hint", "list them: p2p_admin hub ls"}});
  hub_list.members = std::move(members);
  ++hub_list.serial;
  return {};
}

}  // namespace p2p
