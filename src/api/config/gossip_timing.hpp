// Converts GossipTiming (config.hpp) to the settings of the gossip library, and checks that its values fit
// together.
#pragma once

#include "base/result.hpp"
#include "config/config.hpp"
#include "gossip/config.hpp"

namespace p2p {

/// Expects each value to be within its own bounds. invalid_params when the probe timeout is not below the
/// probe interval, or failures cannot be detected within gossip.failure_timeout.
[[nodiscard]] Result<void> check_gossip_timing(const GossipTiming& timing);

/// gossip.failure_timeout limits how long a node may be suspected. Twenty probes, or at least twenty seconds,
/// are subtracted from it: the time to detect the failure and to spread it by gossip, even on a node whose
/// own health score is at its worst.
[[nodiscard]] gossip::SerfConfig serf_config(const GossipTiming& timing);

}  // namespace p2p
