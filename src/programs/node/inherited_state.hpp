// InheritedState: keeps the node's InheritedFaults in its state directory, and finds the stores that were full at the upgrade.
//
// Threads:  the main loop.
// Lifetime: the constructor's references outlive it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "framework/inherited_faults.hpp"
#include "model/problems/problem.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class InheritedState {
 public:
  using StoreSizes = std::function<std::vector<FeatureProblem>()>;

  /// `home` is the node's folder in `state`. A node that has run before and lacks the file has been upgraded, so create
  /// this object before the node creates its folder `run`.
  InheritedState(const StateDir& state, const std::string& home, const std::string& services_dir, Log& log);

  void connect_stores(StoreSizes sizes) { store_sizes_ = std::move(sizes); }
  /// Call it once a second.
  void tick(Instant now);
  [[nodiscard]] InheritedFaults& faults() noexcept { return faults_; }

 private:
  bool is_first_start_;  // since the upgrade
  InheritedFaults faults_;
  StoreSizes store_sizes_;
  std::optional<Instant> first_tick_;
};

/// Whether it is only a warning, because it dates from before the upgrade. `folder` is that of its service.
[[nodiscard]] bool is_inherited_problem(const InheritedFaults& faults, const ProblemIdentity& id,
                                        const std::string& folder);

}  // namespace p2p
