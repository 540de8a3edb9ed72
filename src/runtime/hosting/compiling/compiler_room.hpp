// How many compilers may run at once, so that idle cores are used and other programs are not slowed down.
#pragma once

#include <cstdint>
#include <string_view>

namespace p2p {

struct MachineLoad {
  int cores = 1;       ///< of the machine
  double allowed = 1;  ///< how many of them this process may use: affinity, limits of its container
  int runnable = 0;    ///< processes and threads that run or wait for a core, our compilers included
  std::uint64_t free_memory = 0;   ///< bytes
  std::uint64_t memory_limit = 0;  ///< of the container, in bytes; 0: none
};

/// Counted for one compiler more: they take 150 to 500 MB.
inline constexpr std::uint64_t memory_of_compiler = 512ULL << 20;
inline constexpr int max_compilers = 64;

/// At least 1. `running`: our compilers that run already.
[[nodiscard]] int compilers_at_once(const MachineLoad& load, int running) noexcept;

/// How many processes want a core, by /proc/loadavg: 3 for "0.20 0.18 0.12 3/80 11206". Unlike the averages before it,
/// the figure is of this moment.
[[nodiscard]] int runnable_in(std::string_view loadavg) noexcept;

/// Limits of a container, as they are known to the node; 0: none.
struct ContainerLimits {
  double cores = 0;
  std::uint64_t memory = 0;
};
/// Reads two small files of /proc.
[[nodiscard]] MachineLoad read_machine_load(const ContainerLimits& limits = {});

}  // namespace p2p
