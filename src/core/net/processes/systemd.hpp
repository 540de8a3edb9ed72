// Tells systemd the state of this process, as a unit of Type=notify needs it: the datagrams of sd_notify(3).
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// `socket`: the value of NOTIFY_SOCKET; empty: does nothing. `state`: "READY=1", or several such lines. Never blocks,
/// and reports no errors: systemd acts on what it does not get. Any thread.
void notify_systemd(const std::string& socket, std::string_view state);

}  // namespace p2p
