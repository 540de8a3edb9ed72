// UnitCgroup: reads the limits and the memory of a unit from the kernel, with cgroups of version 1 or 2. systemd accepts
// a limit whose controller is missing, and a drop-in can change one, so only these files tell what is in force.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "framework/confinement.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

struct UnitCgroup {
  std::string path{};  ///< "/system.slice/x.service"; empty: there is none
  std::string root = "/sys/fs/cgroup";

  [[nodiscard]] std::vector<LimitInForce> limits(const ProcessSettings::Limits& wanted) const;
  /// Without the page cache of files that are not mapped.
  [[nodiscard]] std::optional<std::int64_t> memory_bytes() const;
  /// How many processes the kernel has killed since the unit has reached its limit.
  [[nodiscard]] std::int64_t memory_kills() const;
};

/// `limits` without those that the kernel enforces.
[[nodiscard]] ProcessSettings::Limits polled_limits(ProcessSettings::Limits limits,
                                                    const std::vector<LimitInForce>& in_force);

/// For a process that has no unit.
[[nodiscard]] std::vector<LimitInForce> limits_without_unit(const ProcessSettings::Limits& wanted);

}  // namespace p2p
