// DataLookup: answers other features' questions about the data folders of deployed services.
//
// Threads:  the main loop; packages are read on the pool.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <memory>

#include "deploy/packages/package_store.hpp"
#include "deploy/releases/restored_releases.hpp"
#include "deploy/reports/fleet_view.hpp"
#include "feature/deployed_data.hpp"

namespace p2p {

class DataLookup final : public DeployedData {
 public:
  /// Registers its route.
  DataLookup(DeployContext& node, DeploymentStore& table, FleetView& fleet, PackageStore store,
             RestoredReleases& restored);

  [[nodiscard]] bool expects_files(std::string_view folder) const override;
  [[nodiscard]] bool is_releasing(std::string_view folder) const override;
  [[nodiscard]] bool stays_elsewhere(std::string_view folder) const override;
  void find_place(const std::string& folder, std::function<void(Result<DataPlace>)> done) override;
  [[nodiscard]] Result<void> expect_restore(const std::string& folder) override {
    return restored_.expect_restore(folder);
  }
  void end_restore(const std::string& folder, bool is_replaced) override {
    restored_.end_restore(folder, is_replaced);
  }
  [[nodiscard]] Result<bool> has_released(const std::string& folder) const override {
    return restored_.has_released(folder);
  }
  [[nodiscard]] bool is_trying_variables(const std::string& folder) const override {
    return node_.vars->is_trying(folder);
  }
  [[nodiscard]] Result<void> check_variables(const std::string& folder) const override {
    return node_.vars->check_restart(folder);
  }

 private:
  void tell_place(const std::string& folder, NodeDone done);

  DeployContext& node_;
  DeploymentStore& table_;
  FleetView& fleet_;
  const PackageStore store_;
  RestoredReleases& restored_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
