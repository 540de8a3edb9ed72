// The settings that would defeat a service's own account.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "framework/service_settings.hpp"

namespace p2p {

struct AccountObstacle {
  const char* key;  ///< of service.toml
  std::string text;
};

[[nodiscard]] std::optional<AccountObstacle> obstacle_to_own_account(const ServiceSettings& settings);

/// Whether an environment variable of the node may hold or lead to one of its credentials.
[[nodiscard]] bool is_credential_of_node(std::string_view variable);

}  // namespace p2p
