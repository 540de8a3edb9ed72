// In network mode other machines reach a node, over TLS. The mode holds for the whole state directory. It begins when a
// coordinator first listens on an address other than loopback, or when a worker joins.
//
// Threads: the one that starts the node.
#pragma once

#include "auth/key_ring.hpp"
#include "base/secrets/random.hpp"
#include "config/config.hpp"
#include "state/cluster_keys.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Returns whether the node runs in network mode, which this call begins if necessary.
[[nodiscard]] Result<bool> choose_mode(const Config& config, const StateDir& state, const Clock& clock,
                                       Random& random);

/// Whether a node of this state directory runs at this port.
[[nodiscard]] bool is_node_running(const StateDir& state, std::uint16_t port);

/// The keys for tokens, made from the configured secret or from the state directory.
[[nodiscard]] Result<KeyRing> make_keys(const Config& config, const Secret& seed, bool is_networked);

}  // namespace p2p
