// `p2p_as_root --serve`: the privileged helper. systemd starts one for each connection to p2p-admin-root.socket, in a
// unit of its own, with the connection as stdin and the journal as stdout. SECURITY.md says what it grants.
//
// Lifetime: systemd kills all processes of the unit when the helper exits. So after a command has ended, the helper
// stays until the last process that the command started has ended too. If the caller disconnects before the command
// ends, the helper stops the command and exits.
#pragma once

namespace p2p::root_helper {

/// Runs the one command that arrives on `connection`. Returns the helper's exit status.
[[nodiscard]] int serve(int connection);

}  // namespace p2p::root_helper
