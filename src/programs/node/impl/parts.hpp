// The parts of P2PAdminSystem and its functions on them; included only by its own sources.
//
//   parts.cpp           creates the parts
//   parts_features.cpp  installs the features
//   parts_links.cpp     connects the node with others: gossip, and links for calls
//   parts_live.cpp      what happens while the node runs: changed settings, phases, drain
//   parts_stop.cpp      stops them
//
// Threads: the main loop, and before it runs the thread that starts it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/access.hpp"
#include "audit/audit_log.hpp"
#include "audit/node_audit.hpp"
#include "auth/authenticator.hpp"
#include "auth/request_rates.hpp"
#include "bridge/call_router.hpp"
#include "bridge/deployed_services.hpp"
#include "bridge/service_bridge.hpp"
#include "cache/invalidation_sender.hpp"
#include "cache/two_level_cache.hpp"
#include "channel/channel_host.hpp"
#include "cluster/load_balancer.hpp"
#include "config/live_config.hpp"
#include "feature/feature.hpp"
#include "framework/health_checker.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_actions.hpp"
#include "hosting/services_folder.hpp"
#include "hosting/tasks/service_tasks.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/blocking_pool.hpp"
#include "net/loop/loop.hpp"
#include "node/impl/feature_wiring.hpp"
#include "node/inherited_state.hpp"
#include "node/loop_pulse.hpp"
#include "node/node_cluster.hpp"
#include "node/node_counters.hpp"
#include "node/node_events.hpp"
#include "node/node_state.hpp"
#include "node/own_catalogue.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/request_gate.hpp"
#include "node/side_loop.hpp"
#include "node/watchdog.hpp"
#include "peer/peer_links.hpp"
#include "registry/rpc_methods.hpp"
#include "service_layer/p2p_service_layer.hpp"
#include "state/cluster_keys.hpp"
#include "state/node_id.hpp"
#include "state/running_node.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// The limits for one loop's server: totals are divided by the number of loops.
[[nodiscard]] HttpLimits limits_of_loop(const Config& config);

/// Stands in for the HTTP handler until that exists. The server must listen first, because the port is needed
/// for the node's id, and that for everything else. No request is read before the loop runs.
class HandlerProxy final : public HttpHandler {
 public:
  void set(HttpHandler& handler) { handler_ = &handler; }

  void on_request(const HttpRequest& request, HttpExchange& exchange) override {
    handler_->on_request(request, exchange);
  }
  [[nodiscard]] std::size_t body_limit(const HttpRequest& head) override {
    return handler_->body_limit(head);
  }
  [[nodiscard]] std::string error_body(const Error& error, std::string& headers) override {
    return handler_->error_body(error, headers);
  }

 private:
  HttpHandler* handler_ = nullptr;
};

/// Destroys the features in reverse order, since later ones may refer to what `access` has set up.
struct FeatureList : std::vector<std::unique_ptr<Feature>> {
  ~FeatureList() {
    while (!empty()) pop_back();
  }
};

/// The parts in the order of their creation; they are destroyed in reverse order.
struct P2PAdminSystem::Parts {
  Parts(Config config, ReadConfig read)
      : log(config.log_level, config.log_format, {}, &clock, config.log_ring),
        loop(clock, &pool),
        live(std::move(config), std::move(read), loop, log),
        pulse(loop),
        calls(static_cast<unsigned>(live.current().threads)),
        remote_calls(1),
        traces(static_cast<std::size_t>(live.current().threads)),
        server(loop, gate, log, limits_of_loop(live.current()), P2PServiceLayer::constant_headers()) {}

  SystemClock clock;
  SystemRandom random;
  Log log;
  Loop loop;
  LiveConfig live;
  LoopPulse pulse;
  CallStatsTable calls, remote_calls;  // calls that run here; calls of this node that run on others
  std::vector<TraceRing> traces;       // one per loop
  HandlerProxy handler;
  RequestGate gate{handler};
  HttpServer server;
  Endpoint listen;
  std::optional<StateDir> state;
  std::optional<RunningNode> running;
  ResolvedNodeId settled_id;
  NodeFacts facts;
  bool is_networked = false;
  std::optional<Authenticator> authenticator;
  std::optional<NodeAudit> audit;
  std::unique_ptr<AuditLog> audit_log;
  MethodRegistry methods;
  ServiceMetrics cells;
  RequestRates request_rates;
  NodeCounters counters;
  NodeTags tags;
  std::optional<CallRunner> runner;
  std::optional<ServiceBridge> bridge;
  std::optional<RPCMethods> rpc;
  std::optional<PeerLinks> links;
  std::optional<LoadBalancer> load_balancer;
  std::optional<DeployedServices> deployed;
  std::optional<CallRouter> router;
  std::optional<Peers> peers;
  std::optional<Leadership> leadership;
  std::optional<ChannelHost> channels;
  ApiSettings api;
  std::optional<NodeContext> context;
  std::optional<FeatureWiring> wiring;
  FeatureList features;  // used by the service `system`, so they outlive the services
  std::function<void()> update_endpoints;
  AccessFeature* access = nullptr;  // the first of them
  TlsServerPtr tls_server;          // null in local mode
  AccessTablePtr applied_table;     // null until the first one is applied
  std::uint64_t applied_tables = 0;
  std::optional<PeerUsage> peer_usage;
  std::vector<std::unique_ptr<SideLoop>> sides;  // destroyed after the services, which may run on them
  std::vector<Executor*> side_executors;         // the executors of `sides`
  std::optional<TwoLevelCache> results;
  std::optional<InvalidationSender> invalidation_sender;
  std::optional<ServiceDependencies> dependencies;
  std::optional<LeftoverProcesses> leftovers;
  std::optional<InheritedState> inherited;
  std::optional<ServiceRegistry> services;
  std::optional<HealthChecker> health;
  std::optional<ServicesFolder> folder;
  std::optional<ServiceTasks> service_tasks;
  std::optional<ServiceActions> actions;
  std::unique_ptr<NodeCluster> cluster;
  std::optional<OwnCatalogue> own_catalogue;
  std::optional<NodeState> node;
  std::optional<NodeEvents> node_events;
  KeyClaims* key_claims = nullptr;  // a part of a feature
  std::optional<P2PServiceLayer> layer;
  BlockingPool pool;  // destroyed before the loops that its jobs post to
  std::unique_ptr<Watchdog> watchdog;
  const Instant started = clock.now();
  bool is_systemd_told = false;                                      // that the node is ready
  std::string known_proxy;                                           // the last warning about one
  const std::shared_ptr<bool> alive = std::make_shared<bool>(true);  // for jobs of the pool
  bool stopping = false;
  std::function<void(const std::string&)> print_on_terminal;
  std::size_t open_servers = 0;  // that still have connections while the node stops
  int exit_code = 0;
  Executor::TimerId drain_timer = 0;

  [[nodiscard]] Result<ClusterKeys> open_state(const Config& config);
  [[nodiscard]] Result<void> open_audit(const Config& config);
  void make_call_path();
  void make_cache(const Config& config, const ClusterKeys& keys);
  void on_redis_invalidation(const Value& message);
  [[nodiscard]] std::shared_ptr<ProgramPorts> make_program_ports();
  void make_services(const Config& config);
  void offer_builtin();
  void make_health_checker();
  void make_state();
  [[nodiscard]] Result<void> make_context(const Config& config);
  [[nodiscard]] Result<void> install_access();
  [[nodiscard]] Result<void> install_features();
  void use_access_table(const AccessTablePtr& table);
  void make_peers();
  [[nodiscard]] Result<void> make_cluster(const Config& config, const ClusterKeys& keys,
                                          std::unique_ptr<UdpSocket> udp);
  void cluster_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events);
  void make_catalogue();
  void make_links();
  void load_deployed_names();
  void update_deployed_names();
  void prepare_links();
  [[nodiscard]] Result<std::string> prove_identity(const Request& request) const;
  void open_link(ApiContext& http, const Request& request, HttpExchange& exchange);
  void accept_link(const std::string& from, RawConnection connection);
  [[nodiscard]] static PeerHealth peer_health(const ClusterView& view, std::string_view id,
                                              std::string_view inst);
  [[nodiscard]] Result<void> make_loops(const Config& config, const ClusterKeys& keys);
  void make_watchdog();
  void stop_for_duplicate_id(const std::string& other);
  void stop_as_removed_coordinator(const std::string& why);
  void stop_beside_other_coordinator(const ClusterView& view);
  void start_loops();
  void refresh_phase();
  void tell_systemd_when_ready();
  void for_each_runner(void (*job)(CallRunner&));
  void for_each_server(void (*job)(HttpServer&));
  void server_is_empty();
  void apply(const Config& config);
  void config_changed(const std::vector<ConfigChange>& changes);
  void reopen_log();
  void reload();
  void log_startup(const Config& config);
  void report_data_at_other_port();
  void listen_on_api_socket();
  void write_ready_line(int fd) const;
  void tick();
  void look_for_proxy();
  void stop();
  void drain(bool drained);
  void refuse_calls(bool refuse);
  void give_up_joining();
  void stop_serving();
  void stop_services();
  void allow_time_for_cleanup();
  void allow_time_for_programs();
  void finish_features(std::size_t next);
};

}  // namespace p2p
