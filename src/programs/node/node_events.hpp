// NodeEvents: creates the events of GET /events. Gossip reports nodes that join, fail or leave. Other changes
// are found by comparing with the previous state: tags of nodes, states of services. What tags do not say of a service,
// that it was reloaded, has failed or is unhealthy, its node tells the others with an event of gossip.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/cluster_view.hpp"
#include "framework/service_registry.hpp"
#include "gossip/action.hpp"
#include "service_layer/live_events.hpp"

namespace p2p {

class NodeEvents {
 public:
  static constexpr std::string_view shared_event = "p2p.service";  ///< its name in gossip
  static constexpr std::size_t max_shared_bytes = 480;             ///< with the name, gossip takes 512

  /// `row`: a member as /cluster/nodes shows it. `share`: sends the event to all nodes. All arguments outlive this object.
  NodeEvents(LiveEvents& events, std::string self, std::function<NodeRow(const ClusterMember&)> row,
             const Clock& clock, std::function<void(std::string event)> share = {})
      : events_(events),
        self_(std::move(self)),
        row_(std::move(row)),
        clock_(clock),
        share_(std::move(share)) {}

  /// `happened`: the changes in their order; `view` is the one after them.
  void cluster_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events);
  /// This node was drained or resumed; `row` is its own.
  void drain_changed(bool drain_changed, const NodeRow& row);
  /// The services of this node may have changed; `row` is this node's.
  void services_changed(const ServiceRegistry& services, const NodeRow& row);
  /// A service of this node has become unhealthy or, without a reason, healthy again.
  void health_changed(std::string_view service, const std::string& reason, const NodeRow& row);
  /// `listener` learns of reloads on all nodes.
  using ReloadListener = std::function<void(std::string_view node, std::string_view service)>;
  void on_reload(ReloadListener listener) { reloaded_ = std::move(listener); }
  /// Called after each event, and when the services of this node may have changed.
  std::function<void()> on_change = [] {};

 private:
  /// The part of a service's state that is compared.
  struct Service {
    std::string name;
    ServiceStatus status = ServiceStatus::starting;
    std::uint64_t generation = 0;  ///< the running one; 0: none
    std::string failure;           ///< of the start, or of the last update
    bool pending = false;
  };

  void publish_node_event(const ClusterMember& member, std::string_view change, std::string_view status);
  void publish_service_event(std::string_view node, std::string_view service, std::string_view change,
                             const NodeRow& row, Value more = Value::object());
  void publish_and_share(std::string_view service, std::string_view change, const NodeRow& row, Value more);
  void on_shared_event(const ClusterView& view, std::string_view text);
  void compare(const ClusterMember* before, const ClusterMember& now, bool has_joined);
  void compare_services(const ClusterMember& before, const ClusterMember& now);
  void compare(const Service& before, const Service& now, const NodeRow& row);
  [[nodiscard]] static Service snapshot_of(const ServiceSlot& slot);

  LiveEvents& events_;
  const std::string self_;
  const std::function<NodeRow(const ClusterMember&)> row_;
  const Clock& clock_;
  const std::function<void(std::string event)> share_;
  ReloadListener reloaded_;
  ClusterViewPtr last_ = std::make_shared<const ClusterView>();
  std::map<std::string, Service> services_;  // by folder
};

}  // namespace p2p
