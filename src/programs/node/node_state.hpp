// NodeState: this node's documents for the HTTP API: health, readiness, cluster, services and metrics. It
// implements NodeView.
//
// Threads: the main loop; any thread for `health`, `live_checks`, `catalogue` and `audit`.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "audit/node_audit.hpp"
#include "bridge/call_router.hpp"
#include "cache/two_level_cache.hpp"
#include "cluster/load_balancer.hpp"
#include "config/live_config.hpp"
#include "feature/feature.hpp"
#include "feature/node_facts.hpp"
#include "framework/health_checker.hpp"
#include "framework/service_registry.hpp"
#include "net/http_server/http_server.hpp"
#include "node/loop_pulse.hpp"
#include "node/node_cluster.hpp"
#include "node/node_counters.hpp"
#include "node/own_catalogue.hpp"
#include "node/peer_usage.hpp"
#include "node/watchdog.hpp"
#include "peer/peer_links.hpp"
#include "service_layer/live_events.hpp"
#include "service_layer/node_view.hpp"
#include "service_layer/p2p_service_layer.hpp"
#include "telemetry/call_activity.hpp"

namespace p2p {

enum class NodePhase { starting, ready, draining };

/// The epoch in the ids of events; different after each start of the node.
[[nodiscard]] std::string epoch_of(WallTime start);

class NodeState final : public NodeView {
 public:
  /// All of them outlive this object.
  struct Parts {
    const NodeFacts& facts;
    Executor& loop;
    const Log& log;
    const LiveConfig& live;
    ServiceRegistry& services;
    const HealthChecker& health;
    MethodRegistry& methods;
    CallStatsTable& calls;
    ServiceMetrics& cells;
    const NodeCounters& counters;
    const TwoLevelCache& cache;
    NodeAudit& audit;
    Peers& peers;
    const Leadership& leadership;
    const std::vector<std::unique_ptr<Feature>>& features;
    std::function<bool()> is_scanned;  ///< whether the services folder has been read
    std::function<std::vector<FeatureProblem>()> leftover_problems;
    const std::chrono::seconds& token_lifetime;  ///< in force; its default depends on the mode
  };
  /// The parts that are created later, because they need this object.
  struct Connected {
    const NodeCluster* cluster = nullptr;
    const OwnCatalogue* own_catalogue = nullptr;
    const Watchdog* watchdog = nullptr;
    CallRouter* router = nullptr;
    const PeerLinks* links = nullptr;
    const CallStatsTable* remote_calls = nullptr;  ///< calls of this node that other nodes run
    PeerUsage* peer_usage = nullptr;
    LoadBalancer* balancer = nullptr;
  };

  explicit NodeState(Parts parts) : parts_(std::move(parts)), events_(epoch_of(parts_.facts.started_wall)) {}

  /// Call it before the loops run.
  void connect(const Connected& connected) { connected_ = connected; }
  /// `outlines` is DeploymentReader::outlines. Call it before the loops run.
  void connect_deployments(std::function<Value(const NodeRows&)> outlines) {
    deployment_outlines_ = std::move(outlines);
  }
  /// `package_of` is RunningPackages::of. Call it before the loops run.
  void connect_packages(std::function<std::string(const std::string&)> package_of) {
    package_of_ = std::move(package_of);
  }
  /// The deployed version that runs from this folder; empty if it was installed by hand.
  [[nodiscard]] std::string running_package(const std::string& folder) const {
    return package_of_ ? package_of_(folder) : "";
  }
  /// Call it once for each loop, with the main loop first, before the loops run.
  void add_loop(const HttpServer& server, const P2PServiceLayer& layer, const LoopPulse& pulse) {
    loops_.push_back({&server, &layer, &pulse});
  }
  /// The node is stopping.
  void set_stopping() {
    stopping_ = true;
    (void)phase();
  }
  /// Set by the commands drain and resume. Returns the previous value.
  bool set_drained(bool drained) {
    const bool before = std::exchange(drained_, drained);
    (void)phase();
    return before;
  }

  /// Call it once a second.
  void tick() { activity_.tick(clock_.now()); }

  [[nodiscard]] NodePhase phase() const;
  /// Whether each service in the folder has started, or failed.
  [[nodiscard]] bool services_have_started() const;
  /// As of the last call of phase(). Any thread.
  [[nodiscard]] bool samples_are_old() const noexcept {
    return samples_are_old_.load(std::memory_order_relaxed);
  }

  [[nodiscard]] Value health() const override;
  [[nodiscard]] Value cluster_status() const override;
  [[nodiscard]] NodeList cluster_nodes() const override;
  [[nodiscard]] NodeRows known_nodes() const override { return rows(false); }
  [[nodiscard]] NodeRow self() const override;
  [[nodiscard]] std::optional<NodeRow> listed_node(std::string_view node_id) const override;
  [[nodiscard]] std::optional<NodeDetail> node_detail(std::string_view node_id) const override;
  [[nodiscard]] Value local_services() const override;
  [[nodiscard]] Value folder_problems() const override;
  [[nodiscard]] Value compiling() const override;
  [[nodiscard]] Value local_service(std::string_view name) const override;
  [[nodiscard]] CatalogueViewPtr catalogue() const override;
  [[nodiscard]] CatalogueViewPtr catalogue_for(std::string_view service) const override;
  [[nodiscard]] std::shared_ptr<const std::string> own_catalogue(std::string_view hash) const override {
    return connected_.own_catalogue == nullptr ? nullptr : connected_.own_catalogue->find(hash);
  }
  [[nodiscard]] std::shared_ptr<const std::string> catalogue_text(std::string_view hash) const override;
  [[nodiscard]] Explanation explain(const Target& target, const MethodPath& path, bool here) override {
    return connected_.router->explain(target, path, here);
  }
  [[nodiscard]] Value config() const override;
  [[nodiscard]] std::vector<ReadyCheck> ready_checks() const override;
  [[nodiscard]] std::vector<ReadyCheck> live_checks() const override;
  [[nodiscard]] std::string metrics(MetricsFormat format) const override;
  [[nodiscard]] NodeRow row_of(const ClusterMember& member) const override {
    return member.is_self ? self() : remote_row(member);
  }
  [[nodiscard]] std::vector<NodeLoad> node_loads() override;
  [[nodiscard]] Value own_load() const override;
  [[nodiscard]] Value own_problems() const override;
  [[nodiscard]] Value problem_context() const override;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override;
  [[nodiscard]] std::uint64_t running_calls() const override { return activity_.read(clock_.now()).running; }
  [[nodiscard]] LiveEvents& events() override { return events_; }
  [[nodiscard]] NodeAudit& audit() const override { return parts_.audit; }
  [[nodiscard]] Peers& peers() const override { return parts_.peers; }
  [[nodiscard]] const Leadership& leadership() const override { return parts_.leadership; }

 private:
  struct LoopParts {
    const HttpServer* server;
    const P2PServiceLayer* layer;
    const LoopPulse* pulse;
  };

  [[nodiscard]] std::string_view state() const;
  [[nodiscard]] ClusterViewPtr cluster() const { return parts_.peers.members(); }
  /// The members, and the machines of the inventory that gossip does not know. Only on the main loop.
  [[nodiscard]] ClusterViewPtr fleet() const { return parts_.peers.machines(); }
  /// Adds to services, as ServiceRegistry describes them, their health and whether other nodes can call them.
  [[nodiscard]] Value with_health(Value services) const;
  void add_inventory_facts(NodeRow& row, const ClusterMember* member) const;
  /// As announced to the other nodes.
  [[nodiscard]] DegradedReasons degraded_reasons() const {
    return connected_.watchdog == nullptr ? DegradedReasons() : connected_.watchdog->degraded_reasons();
  }
  [[nodiscard]] std::string degraded_text(const ClusterMember& member) const;
  [[nodiscard]] NodeRow remote_row(const ClusterMember& member) const;
  [[nodiscard]] NodeRows rows(bool with_figures) const;
  void add_usage(NodeRow& row) const;
  [[nodiscard]] std::optional<double> round_trip(std::string_view node_id) const;
  [[nodiscard]] std::chrono::nanoseconds longest_stall() const;
  [[nodiscard]] std::string timestamp() const { return rfc3339(clock_.wall()); }
  [[nodiscard]] double uptime() const { return seconds(clock_.now() - facts_.started); }

  const Parts parts_;
  Connected connected_;
  std::function<Value(const NodeRows&)> deployment_outlines_;
  std::function<std::string(const std::string&)> package_of_;
  const NodeFacts& facts_ = parts_.facts;
  const Clock& clock_ = parts_.loop.clock();
  // without the calls with which nodes watch each other
  CallActivity activity_{parts_.calls,
                         {{"system", "get_activity"},
                          {"system", "get_problems"},
                          {"system", "read_log"},
                          {"system", "read_audit"},
                          {"system", "read_calls"},
                          {"system", "read_services"},
                          {"system", "read_activity"},
                          {"system", "read_usage"},
                          {"system", "read_crashes"},
                          {"system", "read_job"},
                          {"system", "read_command"},
                          {"system", "follow_command"}}};
  std::vector<LoopParts> loops_;
  LiveEvents events_;
  bool stopping_ = false, drained_ = false;
  mutable std::atomic<NodePhase> phase_seen_{NodePhase::starting};  // for other threads, like the next one
  mutable std::atomic<bool> samples_are_old_{false};
};

}  // namespace p2p
