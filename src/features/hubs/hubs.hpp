// Hubs: the state and the operations behind the routes of the feature `hubs`.
//
//   hubs.cpp         follows the table, and reports
//   hub_changes.cpp  adds and removes hubs
//   hub_routes.cpp   the routes
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "feature/service_impact.hpp"
#include "hubs/hub_documents.hpp"
#include "hubs/hubs_context.hpp"
#include "hubs/hubs_feature.hpp"
#include "model/differences.hpp"

namespace p2p {

class Hubs final : public Feature {
 public:
  using Added = std::function<void(const Result<AddedHub>&)>;
  using Removed = std::function<void(const Result<RemovedHub>&)>;

  /// {"port", "error"} of a hub, where the error says why it does not listen; {} from any other node.
  static constexpr PeerRoute listening_route{.verb = "GET", .pattern = "/peer/hub", .scope = "admin:nodes"};
  /// How long `add` waits for this node's own tunnel to a new hub.
  static constexpr std::chrono::seconds connect_time{6};

  Hubs(HubsContext& node, HubParts parts) : node_(node), parts_(std::move(parts)) {}

  [[nodiscard]] Result<void> check_network_mode() const;
  /// GET /cluster/hubs.
  [[nodiscard]] Value list() const;
  /// A node that cannot listen does not become a hub. Another address is a risk for the machines that have no other hub.
  void add(const std::string& id, const AddHubRequest& request, const Acceptance& accepted,
           const Preview& preview, Added done);
  /// It is a risk if machines would lose their only hub.
  void remove(const std::string& id, const ImpactOptions& options, const Preview& preview, Removed done);
  void report_listening(NodeDone done);

  void tick() override { follow_table(); }
  void cluster_changed(const ClusterViewPtr&, std::span<const std::string_view>) override { follow_table(); }
  void add_metrics(MetricsText& text) const override;
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;

 private:
  /// A hub that is in the table, and has yet to prove that it works.
  struct Addition {
    AccessTable::Hub hub;
    std::optional<AccessTable::Hub> before;
    Added done;
    AddedHub result{};
    Instant deadline{};
  };
  using Edit = std::function<Result<void>(AccessTable&)>;
  using AdditionPtr = std::shared_ptr<Addition>;

  void follow_table();
  [[nodiscard]] Result<void> check_may_change() const;
  void remove_now(const std::string& id, const Acceptance& accepted, const Preview& preview,
                  const Removed& done, const AssessedImpact& assessed);
  [[nodiscard]] Result<void> preview_hub(const std::string& id, const Edit& edit,
                                         Differences& differences) const;
  void check_listening(const AdditionPtr& addition);
  void wait_for_tunnel(const AdditionPtr& addition);
  void undo(const AdditionPtr& addition, const Error& cause);

  HubsContext& node_;
  const HubParts parts_;
  // What the tunnels were told last.
  AccessTablePtr table_;
  TlsServerPtr server_;
  std::vector<HubTarget> targets_;
};

void add_hub_routes(HubsContext& node, Hubs& hubs);

}  // namespace p2p
