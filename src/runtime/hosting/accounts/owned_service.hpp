// What keeps a service that a user owns by the rule `own:` within its own account (docs/adr/0090-an-owner-stays-in-the-account.md).
//
// Threads: any. The functions that take a policy use the disk.
#pragma once

#include <string>

#include "base/result.hpp"
#include "hosting/accounts/account_choice.hpp"

namespace p2p {

/// Why a version with these settings could reach more than its own service, and what to change; empty if it cannot.
[[nodiscard]] std::string obstacle_to_owner(const ServiceSettings& settings);

/// While this file exists, `isolation = "auto"` does not fall back to the node's account. It is in the services folder, because
/// every node that shares that folder loads the service.
[[nodiscard]] std::string account_requirement_file(const AccountPolicy& policy, const std::string& service);
[[nodiscard]] bool is_account_required(const AccountPolicy& policy, const std::string& service);
/// Creates that file durably, unless it exists.
[[nodiscard]] Result<void> require_own_account(const AccountPolicy& policy, const std::string& service);

}  // namespace p2p
