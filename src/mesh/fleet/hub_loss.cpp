#include "fleet/hub_loss.hpp"

#include <algorithm>

namespace p2p {

std::string machine_names_text(const std::vector<std::string>& names) {
  constexpr std::size_t max_named = 20;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), max_named); ++i) text += (i == 0 ? "" : ", ") + names[i];
  return names.size() <= max_named ? text
                                   : text + " and " + std::to_string(names.size() - max_named) + " more";
}

HubLoss HubLoss::of(const std::set<std::string>& nodes, const AccessTable& table,
                    const ClusterView& machines) {
  HubLoss loss;
  std::vector<std::string> remaining;
  for (const AccessTable::Hub& hub : table.hubs())
    (nodes.contains(hub.node_id) ? loss.hubs : remaining).push_back(hub.node_id);
  if (loss.hubs.empty()) return loss;
  for (const ClusterMember& machine : machines.members()) {
    if (!machine.dials_out() || machine.is_dropped) continue;
    if (std::ranges::find_first_of(machine.via, remaining) != machine.via.end()) continue;
    (remaining.empty() || !machine.via.empty() ? loss.stranded : loss.disconnected).push_back(machine.id);
  }
  return loss;
}

std::string HubLoss::text() const {
  if (hubs.empty()) return {};
  const bool is_one = hubs.size() == 1;
  std::string line = machine_names_text(hubs);
  if (stranded.empty())
    line += is_one ? " is a hub" : " are hubs";
  else
    line += (is_one ? " is the only hub of " : " are the only hubs of ") + machine_names_text(stranded);
  if (!disconnected.empty())
    return line + "; these machines are not connected now, and may have no other hub: " +
           machine_names_text(disconnected);
  return stranded.empty() ? line + " that no machine depends on" : line;
}

Risks HubLoss::risks() const {
  Risks all;
  if (stranded.empty() && disconnected.empty()) return all;
  for (const std::string& hub : hubs) all.push_back({Risk::Kind::cluster, hub, text()});
  return all;
}

void HubLoss::add_to(Value& response) const {
  if (hubs.empty()) return;
  response.set("hub_loss", to_response(*this));
}

}  // namespace p2p
