// The file nodes/PORT/names/FOLDER, which has the name with which the service of that folder was last loaded.
//
// A data folder under the node's account is named after the service, and only the service's code says what that name is. The
// file tells it while the code is not loaded, for example when a disabled service's node has been restarted.
//
// Threads: any; it uses the disk.
#pragma once

#include <string>

#include "base/result.hpp"
#include "hosting/accounts/account_choice.hpp"

namespace p2p {

/// Empty if this release has never loaded the folder here.
[[nodiscard]] std::string remembered_name(const AccountPolicy& policy, const std::string& folder);
/// Writes only if the name has changed.
[[nodiscard]] Result<void> remember_name(const AccountPolicy& policy, const std::string& folder,
                                         const std::string& name);

}  // namespace p2p
