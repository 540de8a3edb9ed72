// At boot a node may start before its machine has the address in node.address (DHCP, a VPN), or before the name in
// node.advertise can be resolved. Neither is a reason to stay down.
#pragma once

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "config/config.hpp"
#include "node/start/print_message.hpp"

namespace p2p {

/// Waits until the address exists and the advertised name resolves, for 30 s at most. That is
/// long enough that systemd's limit on the rate of restarts is never reached. Only a
/// node that systemd has started waits; elsewhere the cause is more often a typing error.
[[nodiscard]] Result<void> await_own_address(const Config& config, bool will_join, const Clock& clock,
                                             const PrintMessage& print);

}  // namespace p2p
