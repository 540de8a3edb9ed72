// Drainer: drains and resumes this node. It drives the current Drain: it sends its claims to the writer, makes the node refuse
// calls when the drain is complete, and waits for the proxies to learn of that. An operator's drain is saved, and restored
// when the node starts.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "deploy/data/data_watch.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/maintenance/drain.hpp"
#include "deploy/maintenance/drain_file.hpp"
#include "deploy/table/deployment_store.hpp"
#include "feature/maintenance.hpp"
#include "feature/node_drain.hpp"

namespace p2p {

class Drainer final : public NodeDrain {
 public:
  /// `refuse_calls` makes the node refuse or accept calls.
  Drainer(DeployContext& node, const DeploymentStore& table, const ServiceKeeper& keeper, DataWatch& data,
          Maintenance& maintenance, std::function<void(bool)> refuse_calls);

  /// Call it once a second, and after each change of the table.
  void continue_drain();
  [[nodiscard]] DrainStage stage() const;

  void set_drained(bool is_drained) override;
  void drain_after_moves(const DrainOptions& options) override;
  [[nodiscard]] Result<void> resume() override;
  [[nodiscard]] DrainStatus drain_status() const override;
  [[nodiscard]] std::vector<Move> moves() const override;

 private:
  Drain& begin_drain(const DrainOptions& options);
  void restore();
  void save();
  void end_drain();
  [[nodiscard]] bool is_lasting() const;
  void refuse_calls_after_drain();
  [[nodiscard]] bool has_looked_for_data();

  DeployContext& node_;
  const DeploymentStore& table_;
  const ServiceKeeper& keeper_;
  DataWatch& data_;
  Maintenance& maintenance_;
  const std::function<void(bool)> refuse_calls_;
  DrainFile file_;
  std::string unsaved_;  // why the file does not show the drain
  bool is_restored_ = true;
  std::shared_ptr<Drain> drain_;          // null unless a drain was requested
  std::weak_ptr<Drain> asking_drain_;     // the drain whose request to the writer is in flight
  std::weak_ptr<Drain> unlisting_drain_;  // the drain for which the proxies were asked
  std::weak_ptr<Drain> looking_drain_,
      looked_drain_;  // for which a look at the data folders has begun, and has ended
};

}  // namespace p2p
