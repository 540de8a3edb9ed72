// PlacementLookup: answers other features' questions about where services are placed, from this node's table.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include "deploy/reports/fleet_view.hpp"
#include "feature/placements.hpp"

namespace p2p {

class PlacementLookup final : public Placements {
 public:
  PlacementLookup(DeployContext& node, DeploymentStore& table, const FleetView& fleet,
                  const ServiceKeeper& keeper)
      : node_(node), table_(table), fleet_(fleet), keeper_(keeper) {}

  /// Calls the listener of `on_change`.
  void notify_listener() const { changed_(); }

  [[nodiscard]] std::optional<std::uint64_t> epoch(std::string_view folder,
                                                   std::string_view node) const override;
  [[nodiscard]] Choice choice(std::string_view folder) override;
  [[nodiscard]] bool has_installed(const std::string& folder) const override {
    return keeper_.has_installed(folder);
  }
  [[nodiscard]] bool keeps_inherited(std::string_view folder) const override;
  [[nodiscard]] bool has_number(std::string_view folder) const override;
  [[nodiscard]] std::function<bool(const std::string&)> placed_so_far() const override;
  [[nodiscard]] Failover failover(std::string_view folder) const override;
  [[nodiscard]] bool is_rolling(std::string_view folder) const override;
  [[nodiscard]] bool has_missed_data(std::string_view folder, std::string_view node) const override;
  [[nodiscard]] std::map<std::string, bool> exclusive_services() const override;
  [[nodiscard]] std::vector<Program> programs() const override;
  [[nodiscard]] bool may_be_stopping(std::string_view folder, std::string_view node) const override;
  void on_change(const std::function<void()>& changed) override { changed_ = changed; }

 private:
  DeployContext& node_;
  DeploymentStore& table_;
  const FleetView& fleet_;
  const ServiceKeeper& keeper_;
  std::function<void()> changed_ = [] {};
};

}  // namespace p2p
