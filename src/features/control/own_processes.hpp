// OwnProcesses: records the usage and the crashes of the processes of this node's services, for other nodes to read.
//
// Threads: the main loop.
#pragma once

#include <system/process_reports.hpp>

#include "control/crash_log.hpp"
#include "control/usage_history.hpp"
#include "feature/feature.hpp"

namespace p2p {

class OwnProcesses final : public system_service::ProcessReports {
 public:
  explicit OwnProcesses(NodeContext& node);
  OwnProcesses(const OwnProcesses&) = delete;
  OwnProcesses& operator=(const OwnProcesses&) = delete;
  ~OwnProcesses() { watch_->on_crash = nullptr; }

  void tick();

  [[nodiscard]] Value usage(const std::string& service, std::int64_t step_seconds, std::int64_t first,
                            std::int64_t steps) const override;
  [[nodiscard]] Value crashes(const std::string& service) const override;

 private:
  [[nodiscard]] std::string folder_of(const std::string& service) const;

  NodeContext& node_;
  const std::shared_ptr<ProcessWatch> watch_;
  UsageHistory usage_;
  CrashLog crashes_;
};

}  // namespace p2p
