// MachineUsage: the CPU and memory usage of this machine, as last sampled by the built-in service `system`.
// The service stores it in gauges, so no call is needed to read it.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <optional>

#include "base/time/clock.hpp"
#include "framework/service_metrics.hpp"

namespace p2p {

struct MachineUsage {
  double cpu_percent = 0, memory_percent = 0;
  std::chrono::milliseconds age{0};

  /// None before the first sample.
  [[nodiscard]] static std::optional<MachineUsage> read(const ServiceMetrics& cells, Instant now);
};

}  // namespace p2p
