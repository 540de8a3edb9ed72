// Joining a cluster on another machine: `worker --coord HOST:PORT --join-token TOKEN`. The token says which
// cluster it is (a hash of the CA's public key), so nothing is sent to another server.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "config/config.hpp"
#include "net/http_client/http_proxy.hpp"
#include "node/start/print_message.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct JoinOrder {
  std::vector<std::string> coordinators;  ///< HOST:PORT; tried in turn
  Secret token;
  std::string node_id;
  std::chrono::milliseconds timeout{0};  ///< to reach a coordinator; 0: no limit
  bool is_copy = false;  ///< the certificates in the state directory belong to another machine
  std::optional<std::uint16_t> coordinator_port{};  ///< set when the machine joins as a coordinator
  std::optional<std::string> etcd_version{};        ///< none if etcd is not installed
  std::optional<ProxyRules> through_hub{};          ///< if set, `coordinators` are the addresses of hubs
};

/// With the addresses and the timeout of `config`.
[[nodiscard]] Result<JoinOrder> join_order(const Config& config, Secret token, std::string node_id);

/// Exchanges the token for a certificate and the keys of the cluster, and stores them in the state directory. Does
/// nothing if the node is already a member, so that a script may repeat the command. Returns the coordinator's
/// address, if it was needed.
[[nodiscard]] Result<std::optional<Endpoint>> join_cluster(const JoinOrder& order, const StateDir& state,
                                                           const Clock& clock, const PrintMessage& print);

/// Whether join_cluster would use the token. Changes nothing.
[[nodiscard]] Result<bool> needs_join(const JoinOrder& order, const StateDir& state, const Clock& clock);

/// Whether it is a join token of another cluster than the one that the state directory has joined.
[[nodiscard]] bool leads_to_other_cluster(const Secret& token, const StateDir& state);

/// Asks the coordinators whether this machine was removed from the cluster. Nothing if none of them responds.
[[nodiscard]] std::optional<bool> was_removed(const JoinOrder& order, const StateDir& state,
                                              const Clock& clock);

}  // namespace p2p
