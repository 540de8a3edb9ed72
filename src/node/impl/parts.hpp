// The parts of P2PAdminSystem and its functions on them; included only by its own sources.
//
//   parts.cpp        creates the parts
//   parts_links.cpp  connects the node with others for calls
//   parts_network.cpp  the mode in which other machines reach the node
//   parts_certificates.cpp, parts_reachability.cpp  its certificates, and whether it is reached
//   parts_access.cpp   who has access to it then
//   parts_audit.cpp      the witnesses of its audit log
//   parts_inventory.cpp  which machines belong to its cluster then
//   parts_deployments.cpp  which services it is to run, and what the others run
//   parts_deploy.cpp   services that are deployed to it
//   parts_live.cpp   what happens while the node runs: changed settings, phases, drain
//   parts_stop.cpp   stops them
//
// Threads: the main loop, and before it runs the thread that starts it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "auth/authenticator.hpp"
#include "auth/request_rates.hpp"
#include "bridge/call_router.hpp"
#include "bridge/service_bridge.hpp"
#include "cache/two_level_cache.hpp"
#include "cluster/load_balancer.hpp"
#include "deploy/package_versions.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_actions.hpp"
#include "hosting/services_folder.hpp"
#include "jobs/jobs.hpp"
#include "net/blocking_pool.hpp"
#include "net/http_server.hpp"
#include "net/loop.hpp"
#include "node/access_control.hpp"
#include "node/access_store.hpp"
#include "node/access_sync.hpp"
#include "node/audit_checks.hpp"
#include "node/certificate_files.hpp"
#include "node/deployments.hpp"
#include "node/enrolment.hpp"
#include "node/invalidation_sender.hpp"
#include "node/inventory_sync.hpp"
#include "node/live_config.hpp"
#include "node/loop_pulse.hpp"
#include "node/node_audit.hpp"
#include "node/node_cluster.hpp"
#include "node/node_commands.hpp"
#include "node/node_counters.hpp"
#include "node/node_events.hpp"
#include "node/node_state.hpp"
#include "node/node_tls.hpp"
#include "node/own_catalogue.hpp"
#include "node/own_records.hpp"
#include "node/p2p_admin_system.hpp"
#include "node/package_access.hpp"
#include "node/reachability.hpp"
#include "node/service_pages.hpp"
#include "node/side_loop.hpp"
#include "node/trace_exporter.hpp"
#include "node/watchdog.hpp"
#include "peer/peer_links.hpp"
#include "registry/rpc_methods.hpp"
#include "service_layer/p2p_service_layer.hpp"
#include "state/audit_log.hpp"
#include "state/cluster_keys.hpp"
#include "state/node_id.hpp"
#include "state/running_node.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// The limits for one loop's server: totals are divided by the number of loops.
[[nodiscard]] HttpLimits limits_of_loop(const Config& config);
/// The keys for tokens, made from the configured secret or from the state directory.
[[nodiscard]] Result<KeyRing> make_keys(const Config& config, const ClusterKeys& cluster, bool is_networked);
[[nodiscard]] Result<void> write_first_access_table(const StateDir& state, const ClusterCa& ca,
                                                    const ClusterKeys& keys);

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
        server(loop, handler, log, limits_of_loop(live.current()), P2PServiceLayer::constant_headers()) {}

  SystemClock clock;
  SystemRandom random;
  Log log;
  Loop loop;
  LiveConfig live;
  LoopPulse pulse;
  CallStatsTable calls, remote_calls;           // calls that run here; calls of this node that run on others
  std::vector<TraceRing> traces;                // one per loop
  std::optional<TraceExporter> trace_exporter;  // only if the environment names a collector
  HandlerProxy handler;
  HttpServer server;
  Endpoint listen;
  std::optional<StateDir> state;
  std::optional<RunningNode> running;
  ResolvedNodeId settled_id;
  bool is_networked = false, is_first_network_start = false;  // network mode
  std::optional<NodeTls> tls;                                 // only in network mode
  std::optional<CertificateFiles> certificate_files;          // likewise
  std::optional<InventorySync> inventory;                     // likewise
  std::optional<Enrolment> enrolment;                         // only on its coordinator
  std::unique_ptr<AccessStore> access_store;                  // the next three as `tls`
  std::optional<AccessSync> access_sync;
  std::optional<AccessControl> access_control;
  AccessTablePtr applied_table;  // null until the first one is applied
  std::uint64_t applied_tables = 0;
  std::set<std::string, std::less<>> other_secrets;  // nodes that were reported, by their tag `inst`
  bool is_removal_logged = false;
  std::optional<Authenticator> authenticator;
  std::optional<NodeAudit> audit;
  std::unique_ptr<AuditLog> audit_log;
  MethodRegistry methods;
  ServiceMetrics cells;
  RequestRates request_rates;
  NodeCounters counters;
  NodeTags tags;
  std::optional<OwnRecords> records;
  std::optional<CallRunner> runner;
  std::optional<ServiceBridge> bridge;
  std::optional<RPCMethods> rpc;
  std::optional<PeerLinks> links;
  std::optional<LoadBalancer> load_balancer;
  std::optional<CallRouter> router;
  std::optional<Jobs> jobs;  // used by the service `system`, so it outlives the services
  std::optional<PeerUsage> peer_usage;
  std::vector<std::unique_ptr<SideLoop>> sides;  // destroyed after the services, which may run on them
  std::vector<Executor*> side_executors;         // the executors of `sides`
  std::optional<TwoLevelCache> results;
  std::optional<InvalidationSender> invalidation_sender;
  std::optional<ServiceDependencies> dependencies;
  std::optional<ServiceRegistry> services;
  std::optional<ServicesFolder> folder;
  std::optional<ServiceActions> actions;
  std::unique_ptr<NodeCluster> cluster;
  std::optional<OwnCatalogue> own_catalogue;
  std::optional<NodeState> node;
  std::optional<AuditWitnesses> audit_witnesses;
  std::optional<AuditChecks> audit_checks;
  std::optional<NodeEvents> node_events;
  std::optional<NodeCommands> node_commands;
  std::optional<Reachability> reachability;
  std::optional<ServicePages> service_pages;
  std::optional<PackageAccess> package_access;
  std::optional<PackageVersions> package_versions;
  std::optional<DeploymentStore> deployment_store;
  std::optional<ServiceKeeper> keeper;
  std::optional<Deployments> deployments;
  std::optional<P2PServiceLayer> layer;
  BlockingPool pool;  // destroyed before the loops that its jobs post to
  std::unique_ptr<Watchdog> watchdog;
  const Instant started = clock.now();
  bool is_systemd_told = false;                                      // that the node is ready
  std::string known_proxy;                                           // the last warning about one
  const std::shared_ptr<bool> alive = std::make_shared<bool>(true);  // for jobs of the pool
  bool stopping = false, is_address_checked = false;
  std::function<void(const std::string&)> print_on_terminal;
  std::size_t open_servers = 0;  // that still have connections while the node stops
  int exit_code = 0;
  Executor::TimerId drain_timer = 0;

  void make_trace_exporter(const Config& config, const std::string& node_id);
  void make_call_path(const Config& config, const std::string& node_id);
  void make_jobs(const std::string& node_id);
  void make_cache(const Config& config, const ClusterKeys& cluster, const std::string& node_id);
  void on_redis_invalidation(const std::string& node_id, const Value& message);
  void make_services(const Config& config);
  void offer_builtin();
  void make_api(const Config& config, const std::string& node_id, const std::string& cluster_id);
  [[nodiscard]] ApiSettings api_settings(const Config& config);
  [[nodiscard]] Result<void> make_cluster(const Config& config, ClusterKeys keys,
                                          std::unique_ptr<UdpSocket> udp);
  [[nodiscard]] Result<void> make_audit_checks();
  void make_catalogue();
  void make_service_pages(const Config& config);
  [[nodiscard]] Result<void> make_packages(const Config& config);
  void make_links(const Config& config);
  void make_deployments(const Config& config);
  [[nodiscard]] DeploymentStore::Seal deployment_seal();
  [[nodiscard]] ServiceKeeper::Loaded loaded_service(const std::string& folder) const;
  void reload_deployed(const std::string& folder, ServiceKeeper::Done done);
  void check_service_health(const std::string& folder, ServiceKeeper::Done done);
  struct SystemCall {
    std::string node, method;  ///< the method of `service` on that node
    Value params{};
    Role role = Role::viewer;
    std::chrono::milliseconds timeout{2'000};
    std::string service = "system";
  };
  void call_system(SystemCall call, std::function<void(const Result<Value>&)> done);
  [[nodiscard]] PeerHealth peer_health(const ClusterView& view, std::string_view node,
                                       std::string_view inst) const;
  [[nodiscard]] Result<void> check_proof(const std::string& expected_id, std::string_view proof,
                                         std::string_view token) const;
  void accept_link(const std::string& from, RawConnection connection);
  [[nodiscard]] Result<void> begin_network_mode();
  [[nodiscard]] Result<void> choose_mode(const Config& config);
  [[nodiscard]] Result<void> make_network(const Config& config, const ClusterKeys& cluster_keys);
  [[nodiscard]] Result<void> open_inventory(const Config& config, const std::string& cluster_id);
  [[nodiscard]] ClusterViewPtr fleet() const;
  void update_inventory(const std::vector<gossip::MemberEvent>& events);
  [[nodiscard]] std::optional<ClusterMember> unlisted_machine(const std::string& id) const;
  void forget_machine(std::string id, NodeCommands::Forgotten done);
  [[nodiscard]] Result<void> open_access_table();
  [[nodiscard]] std::vector<ServerAddress> machine_addresses() const;
  [[nodiscard]] bool survey_access_tables(std::vector<ServerAddress> machines);
  void make_access(const Config& config);
  void start_access();
  void apply_access_table();
  void close_links_of_removed(const AccessTable& before, const AccessTable& table);
  [[nodiscard]] bool is_removed(std::string_view node_id, const TlsPeer& certificate) const;
  [[nodiscard]] ServerAddress secured_address_of(const ClusterMember& member) const;
  void exchange_with_machines(Job done);
  void exchange_with_coordinators(std::vector<std::string> coordinators, Job done);
  void exchange_with_coordinator(const Endpoint& coordinator, std::vector<std::string> others, Job done);
  void take_coordinators_table(const ServerAddress& coordinator, std::string_view its_document);
  [[nodiscard]] Result<void> use_signing_key(Secret seed);
  [[nodiscard]] std::chrono::seconds token_lifetime(const Config& config) const;
  void renew_certificate();
  void request_certificate();
  void renew_at_coordinator(const ClusterView& view);
  [[nodiscard]] std::string living_coordinator() const;
  void check_own_address();
  void request_connection_back(int tries);
  void report_own_address(const std::string& coordinator, const Value& found);
  void warn_on_terminal(const std::string& text);
  void use_renewed_certificate();
  void use_new_tls_server();
  void start_certificate_files();
  [[nodiscard]] Role role_limit(const StreamSocket& connection) const;
  [[nodiscard]] std::string introduction();
  void make_watchdog();
  void stop_for_duplicate_id(const Endpoint& to);
  void stop_beside_other_coordinator(const ClusterView& view);
  [[nodiscard]] Result<void> make_side_loops(const Config& config, const ClusterKeys& cluster_keys);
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
  void report_other_secrets(const ClusterView& view);
  void listen_on_api_socket();
  void write_ready_line(int fd) const;
  void tick();
  void look_for_proxy();
  void stop();
  void make_node_commands();
  void make_reachability();
  [[nodiscard]] Value certificates() const;
  void drain(bool drained);
  void refuse_calls(bool refuse);
  void give_up_joining();
  void stop_services();
};

}  // namespace p2p
