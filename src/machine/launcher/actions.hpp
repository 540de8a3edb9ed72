// What the launcher does as root. All calls block. Several launchers may run at once. SECURITY.md says what they grant.
#pragma once

#include <optional>
#include <vector>

#include "launcher/acting_as.hpp"
#include "launcher/launch_request.hpp"

namespace p2p::launcher {

/// `request` must come from parse_request.
[[nodiscard]] Outcome<Answer> perform(const Request& request);

/// Deletes the private folders of units that no longer exist, after it has set aside what their services have written into their
/// working folders. It reports failures on stderr, and leaves those folders for its next call.
void remove_unused_folders();

/// The services that have an account on this machine. Any user may call this and the next two.
[[nodiscard]] std::vector<Request> services_with_accounts();
[[nodiscard]] std::optional<UserIds> find_account(const Request& service);
[[nodiscard]] Outcome<UserIds> find_node_user();

/// For a restore: stops all units of the service gracefully, and returns whether it had any.
[[nodiscard]] Outcome<bool> stop_units_of(const Request& service);
/// For a restore, while the service has no units: creates its account and its data folder, unless they exist.
[[nodiscard]] Outcome<UserIds> provide_data_folder(const Request& service);

}  // namespace p2p::launcher
