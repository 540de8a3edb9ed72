// ServiceReports: what a node reports about its own services. The node implements it (src/features/control/own_copies.hpp), and
// the service `system` offers it to other nodes.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <string>

#include <p2p/service.hpp>

namespace system_service {

class ServiceReports {
 public:
  /// The state and the metrics of this service, or of all if the name is empty, as an object by name.
  [[nodiscard]] virtual p2p::Value copies(const std::string& service, p2p::Role reader) const = 0;
  /// The result of CallHistory::read (src/features/control/call_history.hpp).
  [[nodiscard]] virtual p2p::Value activity(const std::string& service, std::int64_t steps,
                                            std::int64_t width) const = 0;

 protected:
  ~ServiceReports() = default;
};

/// Call it before the built-in service `system` starts.
void set_service_reports(p2p::BaseService& system, const ServiceReports& reports);

}  // namespace system_service
