// The systemd instance of an account, which `systemctl --user` talks to. See docs/adr/0050-a-login-without-pam.md.
#pragma once

#include <string>

#include <sys/types.h>

namespace p2p {

/// Keeps it running until the root helper's unit of this process ends. Needs root, and waits at most five seconds. A
/// failure shows in the journal and does not prevent the command, as in a login. Does nothing for root itself.
void hold_user_manager(const std::string& name, uid_t uid);

/// Lines NAME=VALUE that lead to it. Empty if the account has no runtime folder.
[[nodiscard]] std::string user_manager_assignments(uid_t uid);

}  // namespace p2p
