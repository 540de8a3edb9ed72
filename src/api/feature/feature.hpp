// Feature: a part of the node with a folder of its own, such as jobs or deployments. It has one entry point,
//
//   Result<std::unique_ptr<Feature>> install_jobs(NodeContext& node);
//
// which creates its objects and registers its routes (`node.add_routes`) and its handlers for other nodes
// (`node.peers.handle`). Gossip and the event loop do not run yet. The node then calls the functions below; a feature
// overrides those that it needs.
//
// Threads:  the main loop.
// Lifetime: features are destroyed after the services and the HTTP API, and must not use the context then.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "config/config.hpp"
#include "feature/node_facts.hpp"
#include "fleet/leadership.hpp"
#include "fleet/peers.hpp"
#include "service_layer/api_context.hpp"
#include "state/state_dir.hpp"
#include "telemetry/metrics_text.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

class BaseService;
class ChannelHost;
class HealthChecker;
class JobSubmitter;
class LiveConfig;
class NodeMethods;
class Placements;
class ServiceActions;
class ServiceRegistry;
class ServicesFolder;
struct RuleMachine;

struct ResolvedVar {
  std::string name, value;
  bool is_secret = false;
};

/// Work that has failed, for the receivers of notifications.
struct FailedWork {
  std::string id;    ///< the same id is announced once, also if another coordinator repeats it
  std::string text;  ///< one line for people, without output or secrets
  Value details{};   ///< an object for programs
};

/// What the node gives its features.
struct NodeContext {
  Executor& loop;
  const Clock& clock;
  Random& random;
  Log& log;
  const Config& config;  ///< the current one; some settings change while the node runs
  const NodeFacts& facts;
  const StateDir& state;
  const std::string home;  ///< this node's folder in the state directory
  Peers& peers;
  Leadership& leadership;
  ChannelHost& channels;
  NodeAudit& audit;
  NodeView& view;
  ServiceRegistry& services;
  HealthChecker& health;
  ServicesFolder& services_folder;
  ServiceActions& actions;
  std::span<TraceRing> traces;  ///< one for each loop
  ApiSettings& api;             ///< may be changed only during the installation
  const bool& is_stopping;
  std::function<Endpoint()> advertised;  ///< where other nodes reach this one
  std::function<void(bool)> set_drained;
  std::function<const FollowedStreams&()> streams;

  // Both include the inventory, which the feature `access` keeps; it sets them.
  std::function<void(std::string id, std::move_only_function<void(Result<void>)> done)> forget_machine{};
  /// A machine that has joined, but is not listed because it has not come online.
  std::function<std::optional<ClusterMember>(const std::string& id)> unlisted_machine{};
  /// The ids of the hubs.
  std::function<std::vector<std::string>()> hubs{};
  /// InventorySync::refresh; null in local mode.
  std::function<void(std::function<void(bool is_current)> done)> refresh_labels{};
  /// Why this machine needs a reboot, checked at the time of the call; empty if it needs none.
  std::function<std::string()> reboot_reason{};
  /// Why the machine may run an outdated kernel even so; usually empty.
  std::function<std::string()> kernel_warning{};
  /// Collects and reports this machine's facts. `done` always runs, in bounded time.
  std::function<void(Job done)> refresh_facts{};
  /// Starts jobs (job_spec.hpp). It is set for the features that are installed after `jobs`.
  JobSubmitter* jobs = nullptr;
  LiveConfig* live_config = nullptr;
  /// What the services of this node can call as `_node`.
  NodeMethods* node_methods = nullptr;
  /// Set by `deploy`.
  Placements* placements = nullptr;

  // The feature `vars` sets these.
  /// The value for a job on this machine. Errors name the variable. A worker has no values.
  std::function<Result<ResolvedVar>(const std::string& machine, const std::string& name)> resolve_var{};
  /// The secrets that select a machine, with their selectors. Without an id: one that joins under a name of its choice.
  std::function<std::vector<std::string>(const RuleMachine&)> secrets_of{};
  /// How many of the variables that are set for a service have no value on a machine.
  std::function<std::size_t(const std::string& machine, const std::string& service)> count_missing_vars{};
  /// A coordinator has told this machine that it was removed from the cluster.
  std::function<void()> on_removal = [] {};

  /// Set by `notify`. It returns when the event is on disk, or when nobody wants it. After an error, call it again later.
  std::function<Result<void>(const FailedWork&)> report_failure{};

  void add_routes(const std::vector<Route>& routes) const {
    api.routes.insert(api.routes.end(), routes.begin(), routes.end());
  }
};

/// Something that an administrator has to fix; a row of GET /cluster/problems.
struct FeatureProblem {
  std::string_view kind;
  std::string reason;
  bool is_warning = false;
};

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

}  // namespace p2p
