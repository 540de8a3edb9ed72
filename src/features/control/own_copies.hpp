// OwnCopies: the state, the metrics and the call history of this node's services, as other nodes read them.
//
// Threads: the main loop.
#pragma once

#include <system/service_reports.hpp>

#include "control/call_history.hpp"
#include "feature/feature.hpp"

namespace p2p {

class OwnCopies final : public system_service::ServiceReports {
 public:
  explicit OwnCopies(NodeContext& node);

  void tick() { history_.tick(node_.clock.now()); }

  [[nodiscard]] Value copies(const std::string& service, Role reader) const override;
  [[nodiscard]] Value activity(const std::string& service, std::int64_t steps,
                               std::int64_t width) const override;

 private:
  NodeContext& node_;
  const CallStatsTable& calls_;
  CallHistory history_;
};

}  // namespace p2p
