// The file nodes/PORT/names/FOLDER, which has the name with which the service of that folder was last loaded.
//
// A data folder under the node's account is named after the service, and only the service's code says what that name is. The
// file tells it while the code is not loaded, for example when a disabled service's node has been restarted.
//
// Threads: any; it uses the disk.
#pragma once

#include <functional>
#include <string>

#include "base/result.hpp"
#include "hosting/accounts/account_choice.hpp"

namespace p2p {

/// Empty if this release has never loaded the folder here.
[[nodiscard]] std::string remembered_name(const AccountPolicy& policy, const std::string& folder);
/// Writes only if the name has changed. After an error the service must not start, since a restore might fill another folder than it
/// reads. A write that fails is no error if the service has its folder's name, and no other name is remembered.
[[nodiscard]] Result<void> remember_name(const AccountPolicy& policy, const std::string& folder,
                                         const std::string& name);
/// Deletes the names that lead to nothing: the service is not in `services_dir`, and has left no data under that name. `is_loaded`
/// protects a removed service that is still stopping, and may yet write.
void forget_unused_names(const AccountPolicy& policy, const std::string& services_dir,
                         const std::function<bool(const std::string& folder)>& is_loaded);

}  // namespace p2p
