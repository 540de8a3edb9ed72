// SimView: the part of NodeView that `deploy` and `leases` use. Its other functions throw.
//
// Limits: its catalogue is empty, so an exclusive copy asks the other nodes for their copies only during a rollout.
#pragma once

#include <stdexcept>

#include "service_layer/live_events.hpp"
#include "service_layer/node_view.hpp"
#include "testing/cluster/node.hpp"

namespace p2p::sim {

class SimView final : public NodeView {
 public:
  SimView(Node& node, const bool& is_drained) : node_(node), is_drained_(is_drained) {}

  [[nodiscard]] NodeRows known_nodes() const override;
  [[nodiscard]] NodeRow self() const override;
  [[nodiscard]] NodeRow row_of(const ClusterMember& member) const override;
  [[nodiscard]] CatalogueViewPtr catalogue() const override { return catalogue_; }
  [[nodiscard]] std::uint64_t running_calls() const override { return 0; }
  [[nodiscard]] LiveEvents& events() override { return events_; }

 private:
  using Text = std::shared_ptr<const std::string>;

  [[noreturn]] static void lack() { throw std::logic_error("SimView lacks a function that a feature uses"); }

  Value health() const override { lack(); }
  Value cluster_status() const override { lack(); }
  NodeList cluster_nodes() const override { lack(); }
  std::optional<NodeRow> listed_node(std::string_view) const override { lack(); }
  std::optional<NodeDetail> node_detail(std::string_view) const override { lack(); }
  Value local_services() const override { lack(); }
  Value local_service(std::string_view) const override { lack(); }
  Value folder_problems() const override { lack(); }
  Text own_catalogue(std::string_view) const override { lack(); }
  Text catalogue_text(std::string_view) const override { lack(); }
  Explanation explain(const Target&, const MethodPath&, bool) override { lack(); }
  Value config() const override { lack(); }
  std::vector<ReadyCheck> ready_checks() const override { lack(); }
  std::vector<ReadyCheck> live_checks() const override { lack(); }
  std::string metrics(MetricsFormat) const override { lack(); }
  std::vector<NodeLoad> node_loads() override { lack(); }
  Value own_load() const override { lack(); }
  Value own_problems() const override { lack(); }
  Value problem_context() const override { lack(); }
  NodeAudit& audit() const override { lack(); }
  Peers& peers() const override { lack(); }
  const Leadership& leadership() const override { lack(); }

  Node& node_;
  const bool& is_drained_;
  const CatalogueViewPtr catalogue_ = std::make_shared<const CatalogueView>();
  LiveEvents events_{"simulated", 1};
};

}  // namespace p2p::sim
