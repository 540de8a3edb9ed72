// The problems that this node knows of itself, for GET /cluster/problems of any node.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <vector>

#include "cluster/load_balancer.hpp"
#include "feature/feature.hpp"
#include "framework/inherited_faults.hpp"

namespace p2p {

struct OwnProblems {
  const Value& services;  ///< as in GET /local/services
  const std::vector<std::string>&
      of_folder;         ///< what is wrong in the services folder and belongs to no service
  std::string audit;     ///< why the audit log cannot be written; empty: it can
  std::string config{};  ///< where the configuration that was refused is wrong; empty: none was
  std::vector<FeatureProblem> of_features{};
  std::vector<LoadBalancer::FailingCopy> failing_copies{};  ///< on any node
  const InheritedFaults* inherited = nullptr;

  /// A ProblemReport.
  [[nodiscard]] Value document() const;
};

}  // namespace p2p
