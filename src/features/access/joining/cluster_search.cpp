#include "access/joining/cluster_search.hpp"

#include <algorithm>

#include "net/addresses/host_port.hpp"

namespace p2p {

void ClusterSearch::tick() {
  NodeContext& node = parts_.node;
  if (node.clock.now() < ask_at_ || node.is_stopping) return;
  ask_at_ = node.clock.now() + Replication::poll_interval;
  const ClusterViewPtr view = node.peers.members();
  if (view->is_withdrawn || node.leadership.coordinator_in(*view) != nullptr) return;
  const std::vector<ClusterMember> machines = unreached_machines(*view);
  for (std::size_t i = 0; i < std::min(machines.size(), machines_per_round); ++i)
    ask(machines[next_++ % machines.size()]);
}

/// Live members are left out, because they announce their tables in gossip.
std::vector<ClusterMember> ClusterSearch::unreached_machines(const ClusterView& view) const {
  std::vector<ClusterMember> machines;
  const auto add = [&](const std::string& id, const Endpoint& at) {
    const ClusterMember* const member = view.find(id);
    if (id == parts_.node.facts.node_id || (member != nullptr && member->is_living())) return;
    machines.emplace_back().id = id;
    machines.back().endpoint = at;
  };
  for (const auto& [name, machine] : parts_.inventory.machines())
    if (!machine.is_dropped() && machine.last_seen != WallTime() && !machine.tags.contains(dial_out_tag))
      add(name, machine.endpoint);
  // The table may be newer than the inventory, which only the writer sends.
  const AccessTablePtr table = parts_.table.snapshot();
  for (const AccessTable::Coordinator& coordinator : table->coordinators()) {
    const HostPort place = split_host_port(coordinator.address, 0).value_or(HostPort());
    const Result<Endpoint> at = Endpoint::parse(place.host, place.port);
    const Machine* const known = parts_.inventory.find(coordinator.node_id);
    if (at && (known == nullptr || known->endpoint != *at)) add(coordinator.node_id, *at);
  }
  return machines;
}

void ClusterSearch::ask(const ClusterMember& machine) {
  parts_.node.peers.request_at(
      parts_.identity.address_of(machine), access_spec.read_route(), {.timeout = Replication::poll_interval},
      [this, id = machine.id, at = machine.endpoint](const Result<HttpFetchResponse>& response) {
        Log& log = parts_.node.log;
        if (!response || response->status != 200)
          return log.debug(
              "Access", "cannot fetch the access table from {}: {}", id,
              response ? "HTTP status " + std::to_string(response->status) : response.error().message());
        const Result<bool> accepted = parts_.table.accept(response->body);
        if (!accepted)
          return log.warn("Access",
                          "the access table of {} could not be applied, so this node keeps its own: {}", id,
                          accepted.error().message());
        if (*accepted)
          log.info(
              "Access",
              "received the cluster's new keys and its list of coordinators from {}; no action is needed",
              id);
        parts_.join(at);
      });
}

}  // namespace p2p
