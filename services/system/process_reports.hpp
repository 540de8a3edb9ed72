// ProcessReports: what a node has recorded about the processes of its services. The node implements it
// (src/features/control/own_processes.hpp), and the service `system` offers it to other nodes.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <string>

#include <p2p/service.hpp>

namespace system_service {

class ProcessReports {
 public:
  /// The result of UsageHistory::read (src/features/control/usage_history.hpp).
  [[nodiscard]] virtual p2p::Value usage(const std::string& service, std::int64_t step_seconds,
                                         std::int64_t first, std::int64_t steps) const = 0;
  /// A CrashList (src/features/control/crash_log.hpp).
  [[nodiscard]] virtual p2p::Value crashes(const std::string& service) const = 0;

 protected:
  ~ProcessReports() = default;
};

/// Call it before the built-in service `system` starts.
void set_process_reports(p2p::BaseService& system, const ProcessReports& reports);

}  // namespace system_service
