// Feature: a part of the node with a folder of its own, such as jobs or deployments. It has one entry point,
//
//   Installed install_history(NodeContext& node);
//
// which creates its objects and registers its routes (`node.add_routes`) and its handlers for other nodes
// (`node.peers.handle`). Gossip and the event loop do not run yet. The node then calls the functions below; a feature
// overrides those that it needs.
//
// A feature that needs others takes a context of its own, which adds their interfaces (provided.hpp). One that implements
// an interface returns `Providing`. src/floorplan.json lists both.
//
// Threads:  the main loop.
// Lifetime: features are destroyed after the services and the HTTP API, and must not use the context then.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/config.hpp"
#include "feature/node_facts.hpp"
#include "fleet/leadership.hpp"
#include "fleet/peers.hpp"
#include "model/left_behind.hpp"
#include "model/problems/problem.hpp"
#include "service_layer/api_context.hpp"
#include "state/cluster_file.hpp"
#include "state/state_dir.hpp"
#include "telemetry/metrics_text.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

class BaseService;
class ChannelHost;
class HealthChecker;
class LiveConfig;
class ServiceActions;
class ServiceRegistry;
class ServicesFolder;

/// What a feature needs to take part in the cluster. None of it requires a socket or a process, so a feature that needs
/// little more also runs on simulated time (src/testing/cluster).
struct ClusterContext {
  Executor& loop;
  const Clock& clock;
  Random& random;
  Log& log;
  const NodeFacts& facts;
  const StateDir& state;
  const std::string home;  ///< this node's folder in the state directory
  Peers& peers;
  Leadership& leadership;
  NodeAudit& audit;
  ApiSettings& api;  ///< may be changed only during the installation
  const bool& is_stopping;

  void add_routes(const std::vector<Route>& routes) const {
    api.routes.insert(api.routes.end(), routes.begin(), routes.end());
  }
};

/// The other parts of the node that features may use.
struct NodeParts {
  const Config& config;  ///< the current one; some settings change while the node runs
  LiveConfig& live_config;
  ClusterFiles cluster_files;  ///< of all features
  ChannelHost& channels;
  NodeView& view;
  ServiceRegistry& services;
  HealthChecker& health;
  ServicesFolder& services_folder;
  ServiceActions& actions;
  std::span<TraceRing> traces;           ///< one for each loop
  std::function<Endpoint()> advertised;  ///< where other nodes reach this one
  std::function<const FollowedStreams&()> streams;
};

/// All that the node gives a feature.
struct NodeContext : ClusterContext, NodeParts {};

class Feature {
 public:
  Feature() = default;
  Feature(const Feature&) = delete;
  Feature& operator=(const Feature&) = delete;
  virtual ~Feature() = default;

  /// A new instance of the built-in service `system` is about to start.
  virtual void attach(BaseService& /*system*/) {}
  /// At the start, and then once a second.
  virtual void tick() {}
  /// Gossip reports changes. `events` names the gossip events that have arrived.
  virtual void cluster_changed(const ClusterViewPtr& /*view*/, std::span<const std::string_view> /*events*/) {
  }
  virtual void config_changed() {}

  virtual void add_metrics(MetricsText& /*text*/) const {}
  [[nodiscard]] virtual std::vector<FeatureProblem> problems() const { return {}; }
  /// The folders of the services that should be running somewhere in the cluster.
  [[nodiscard]] virtual std::vector<std::string> expected_services() const { return {}; }
  /// The machines whose problems are not sent, and until when.
  [[nodiscard]] virtual std::map<std::string, WallTime> muted_machines() const { return {}; }
  /// On the writer: what this user has set up, and what would outlast their removal.
  [[nodiscard]] virtual std::vector<LeftBehind> left_by(const std::string& /*user*/) const { return {}; }

  /// The node begins to stop: end what would make it wait.
  virtual void begin_stop() {}
  /// The services have stopped, and the node leaves the cluster when `done` has run.
  virtual void finish(Job done) { done(); }
};

/// The error for a service that the node may have: it reads the services folder only after it has begun to listen.
[[nodiscard]] inline Error not_scanned(std::string_view name) {
  return {Errc::unavailable,
          std::string(name) +
              " is not available yet: this node is still starting its services; try again shortly",
          Value{{"retry_after", 1}}};
}

using Installed = Result<std::unique_ptr<Feature>>;

/// An installed feature, and its part that other features may call.
template <class Interface>
struct Providing {
  Interface& provided;
  std::unique_ptr<Feature> feature;
};

}  // namespace p2p
