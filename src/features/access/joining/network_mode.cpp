#include "access/joining/network_mode.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/table/access_store.hpp"
#include "net/addresses/host_port.hpp"
#include "net/sockets/unix_socket.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"
#include "state/running_node.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

std::unexpected<Error> not_joined(std::string why) {
  return fail(Errc::invalid_params, std::move(why),
              Value{{"hint",
                     "on the coordinator: p2p_admin token join; then here: p2p_admin worker --coord "
                     "HOST:PORT --join-token TOKEN"}});
}

/// In local mode a worker reaches no other machine. Names that cannot be resolved yet are tried later.
Result<void> check_local_coordinators(const Config& config) {
  if (config.role != "worker") return {};
  for (const std::string& coordinator : config.coordinators) {
    const Result<HostPort> place = split_host_port(coordinator, 0);
    const Result<std::vector<Endpoint>> all = place ? resolve_all(*place) : fail(place.error());
    if (!all || std::ranges::any_of(*all, &Endpoint::is_loopback)) return {};
  }
  if (config.coordinators.empty()) return {};
  return not_joined(config.coordinators.front() +
                    ": is on another machine, and this machine has not joined its cluster");
}

/// A state directory has at most one coordinator.
Result<void> check_only_coordinator(const StateDir& state, const CaFiles& ca) {
  if (!ca.private_key)
    return fail(Errc::invalid_params, "this machine belongs to a cluster in which it is not a coordinator",
                Value{{"hint",
                       "start this node with 'p2p_admin worker'. To make it a coordinator, add "
                       "--coord HOST:PORT and "
                       "--join-token with a token from 'p2p_admin token join --coordinator'. For a separate "
                       "cluster, use another --state-dir"}});
  const Result<std::optional<SavedStart>> last = read_saved_start(state, "coordinator");
  if (!last || !*last || !is_node_running(state, (*last)->port)) return {};
  return fail(Errc::conflict, fmt::format("the coordinator is already running on port {}", (*last)->port),
              Value{{"hint",
                     "a machine can run only one coordinator of a cluster; start more nodes with: "
                     "p2p_admin worker"}});
}

/// The first version: no users yet, and the keys that the cluster has.
Result<void> write_first_access_table(const StateDir& state, const ClusterCa& ca, const ClusterKeys& keys) {
  const Result<KeyRing> ring = KeyRing::from_seed(keys.jwt_seed);
  if (!ring) return fail(ring.error());
  AccessTable table;
  table.version = 1;
  table.token_keys.push_back({ring->public_key(), {}});
  for (const Secret& key : keys.gossip_keys) table.gossip_keys.emplace_back(key.reveal());
  const Result<Secret> document = AccessStore::sign(ca, table);
  if (!document) return fail(document.error());
  return state.write(access_file, document->reveal());
}

/// Creates the cluster's CA, by which network mode begins for all nodes of the state directory. None of them may run:
/// it would continue without TLS, and the others could not reach it.
Result<void> begin_network_mode(const StateDir& state, const Clock& clock, Random& random) {
  const Result<UniqueFd> idle = keep_nodes_out(state);
  if (!idle) return fail(idle.error());
  const Result<ClusterKeys> keys = load_cluster_keys(state, random);
  if (!keys) return fail(keys.error());
  const Result<ClusterCa> made = ClusterCa::create(keys->cluster_id, clock.wall());
  if (!made) return fail(made.error());
  if (auto written = write_first_access_table(state, *made, *keys); !written) return written;
  return write_ca(state, {made->certificate(), made->private_key().clone()});
}

}  // namespace

bool is_node_running(const StateDir& state, std::uint16_t port) {
  return port != 0 && connect_unix(state.path() / api_socket(port)).has_value();
}

Result<bool> choose_mode(const Config& config, const StateDir& state, const Clock& clock, Random& random) {
  const Result<bool> network = in_network_mode(state);
  if (!network) return fail(network.error());
  const Result<Endpoint> address = Endpoint::parse(config.address, 0);
  if (!address) return fail(address.error());
  if (!*network && config.dials_out())
    return fail(Errc::invalid_params, "--hub: this machine has not joined a cluster; add --join-token TOKEN",
                Value{{"hint", "create the token on the coordinator: p2p_admin token join --dial-out"}});
  if (!*network && address->is_loopback()) {
    if (auto local = check_local_coordinators(config); !local) return fail(std::move(local.error()));
    return false;
  }
  if (!*network) {
    if (config.role != "coordinator")
      return not_joined(config.address +
                        ": a worker must join a cluster before it can listen on the network");
    if (auto begun = begin_network_mode(state, clock, random); !begun) return fail(std::move(begun.error()));
  }
  Result<CaFiles> ca = read_ca(state);
  if (!ca) return fail(std::move(ca.error()));
  if (config.role != "coordinator") return true;
  if (auto only = check_only_coordinator(state, *ca); !only) return fail(std::move(only.error()));
  return true;
}

/// In network mode the configured secrets only verify, and only on the coordinator: a worker that knew them could issue
/// tokens for administrators.
Result<KeyRing> make_keys(const Config& config, const Secret& seed, bool is_networked) {
  const bool has_secret = config.jwt_secret && (!is_networked || config.role == "coordinator");
  if (!has_secret) return KeyRing::from_seed(seed);
  Result<KeyRing> keys = is_networked ? KeyRing::from_seed(seed) : KeyRing::from_secret(*config.jwt_secret);
  if (!keys) return keys;
  if (is_networked)
    if (auto added = keys->add_previous_secret(*config.jwt_secret); !added) return fail(added.error());
  if (config.jwt_previous)
    if (auto added = keys->add_previous_secret(*config.jwt_previous); !added) return fail(added.error());
  return keys;
}

}  // namespace p2p
