// MachineLoad: the counters of the machine, which the service `system` reports to its node every few seconds. The node
// keeps its history from them (src/features/history).
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include <p2p/service.hpp>
#include <system/api.hpp>

namespace system_service {

struct MachineLoad {
  std::chrono::nanoseconds read_at{};        ///< by the steady clock
  std::int64_t cpu_busy = 0, cpu_total = 0;  ///< ticks since boot
  double memory_percent = 0;
  DiskIo disk_io{};
  NetworkIo network_io{};
  std::map<std::string, DiskSpace> disks{};  ///< by mount point
};

using LoadListener = std::function<void(const MachineLoad&)>;

/// Call it before the service starts.
void set_load_listener(p2p::BaseService& system, LoadListener listener);

}  // namespace system_service
