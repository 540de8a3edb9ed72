// ServiceHarness::health: judges a service's check as a node does.
#include <exception>

#include <p2p/testing.hpp>

#include "model/check_verdict.hpp"
#include "model/service_health.hpp"

namespace p2p {

std::string ServiceHarness::health() {
  RunningCall check = begin(health_check_method);
  try {
    switch (verdict_of_check(check.result())) {
      case CheckVerdict::healthy: return "healthy";
      case CheckVerdict::warning: return "warning";
      case CheckVerdict::unhealthy: break;
    }
  } catch (const ServiceFailure&) {
    throw;  // of a timer or a task, not of the check
  } catch (const std::exception&) {
    return "unhealthy";
  }
  return "unhealthy";
}

}  // namespace p2p
