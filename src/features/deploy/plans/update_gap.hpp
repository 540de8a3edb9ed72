// Whether a rollout or a rollback leaves a service without a copy for a while, because its old version stops before the new one
// starts.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>

#include "deploy/table/fleet.hpp"

namespace p2p {

struct UpdateGap {
  std::string text;
  /// The service has several copies, so smaller batches or another ready copy would keep it available.
  bool is_risk = false;
};

/// `current` may be null.
[[nodiscard]] std::optional<UpdateGap> update_gap(const Deployment* current, const Deployment& next,
                                                  const FleetNodes& fleet);

}  // namespace p2p
