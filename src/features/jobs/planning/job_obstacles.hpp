// Turns the machines' answers to a PermissionForecast into what a plan says about them.
//
// No I/O. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "jobs/routes/job_summary.hpp"

namespace p2p {

/// The answer of one machine.
struct MachinePermission {
  std::string verdict{};                  ///< "allowed" or "denied"; anything else counts as unknown
  std::string cause{}, reason{}, hint{};  ///< as in JobObstacle

  static const DocumentType document;
};

struct JobObstacles {
  std::vector<JobObstacle> denied{}, unchecked{};

  [[nodiscard]] std::vector<std::string> denied_nodes() const;
  /// One for each obstacle, and another if the denials would stop the job before its last batch.
  [[nodiscard]] std::vector<std::string> warnings(const JobPlan& plan) const;
};

/// Groups the machines that have the same obstacle.
[[nodiscard]] JobObstacles job_obstacles(const std::vector<FanOutRow>& answers);

}  // namespace p2p
