// The systemd-run command that starts a service's unit. It has every property that confines a service.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "launcher/launch_request.hpp"

namespace p2p::launcher {

/// What the launcher finds out by itself.
struct Machine {
  int systemd_version = 0;
  std::string runner{};  ///< the program's path
  std::uint32_t node_uid = 0;
  bool is_cache_full = false;  ///< the disk of the private folders
};

[[nodiscard]] std::vector<std::string> unit_command(const Request& request, const Machine& machine);

}  // namespace p2p::launcher
