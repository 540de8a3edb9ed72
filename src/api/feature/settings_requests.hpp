// The requests of `config set` between nodes. The feature `jobs` sends them, and the feature `settings` handles them on each machine.
#pragma once

#include <chrono>

#include "fleet/peers.hpp"

namespace p2p {

/// Takes {actor, job, config}. Responds with {lines}, or with {error, code} if nothing has changed or the change was undone.
inline constexpr PeerRoute change_settings_route{.verb = "POST",
                                                 .pattern = "/peer/config/change",
                                                 .scope = "admin:nodes",
                                                 .timeout = std::chrono::minutes(1)};

/// Takes {config}, and changes nothing. Responds with {settings}, or with {error} if the machine would refuse the change.
inline constexpr PeerRoute preview_settings_route{.verb = "POST",
                                                  .pattern = "/peer/config/preview",
                                                  .scope = "admin:nodes",
                                                  .timeout = std::chrono::seconds(5)};

}  // namespace p2p
