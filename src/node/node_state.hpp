// NodeState: this node's documents for the HTTP API: health, readiness, cluster, services and metrics. It
// implements NodeView.
//
// Threads: the main loop; any thread for `health`, `live_checks`, `record_denial` and the functions about
//          peers.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "bridge/call_router.hpp"
#include "cache/two_level_cache.hpp"
#include "framework/service_registry.hpp"
#include "net/http_server.hpp"
#include "node/config.hpp"
#include "node/inventory_sync.hpp"
#include "node/loop_pulse.hpp"
#include "node/node_audit.hpp"
#include "node/node_cluster.hpp"
#include "node/node_counters.hpp"
#include "node/node_facts.hpp"
#include "node/node_tls.hpp"
#include "node/own_catalogue.hpp"
#include "node/peer_usage.hpp"
#include "node/trace_collector.hpp"
#include "node/used_tokens.hpp"
#include "node/watchdog.hpp"
#include "peer/peer_links.hpp"
#include "service_layer/events/live_events.hpp"
#include "service_layer/node_view.hpp"
#include "service_layer/p2p_service_layer.hpp"
#include "telemetry/call_activity.hpp"

namespace p2p {

class TraceExporter;

enum class NodePhase { starting, ready, draining };

/// The epoch in the ids of events; different after each start of the node.
[[nodiscard]] std::string epoch_of(WallTime start);

/// All constructor arguments outlive this object.
class NodeState final : public NodeView {
 public:
  NodeState(NodeFacts facts, Executor& loop, ServiceRegistry& services, MethodRegistry& methods,
            CallStatsTable& calls, ServiceMetrics& cells, NodeAudit& audit, const Log& log,
            const NodeCounters& counters, const Config& config)
      : facts_(std::move(facts)),
        loop_(loop),
        clock_(loop.clock()),
        services_(services),
        methods_(methods),
        calls_(calls),
        cells_(cells),
        audit_(audit),
        log_(log),
        counters_(counters),
        config_(config),
        events_(epoch_of(facts_.started_wall)) {}

  /// Call it once for each loop, with the main loop first, before the loops run.
  void add_loop(const HttpServer& server, const P2PServiceLayer& layer, const LoopPulse& pulse,
                const TraceRing& traces) {
    loops_.push_back({&server, &layer, &pulse});
    traces_.push_back(&traces);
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
  using NodeCommandRunner = std::function<void(const std::string&, const NodeCommandRequest&,
                                               std::move_only_function<void(Result<Value>)>)>;
  void set_node_command_runner(NodeCommandRunner runner) { run_node_command_ = std::move(runner); }
  using ServiceCommandRunner = std::function<void(std::string_view, ServiceCommand, Role,
                                                  std::move_only_function<void(Result<Value>)>)>;
  void set_service_command_runner(ServiceCommandRunner runner) { run_service_command_ = std::move(runner); }
  using CheckReachability =
      std::function<void(std::string_view, std::move_only_function<void(Result<Value>)>)>;
  void set_reachability(CheckReachability check) { check_reachability_ = std::move(check); }
  using ReadPage = std::function<void(std::string_view service, std::string_view path, bool only_here,
                                      std::move_only_function<void(Result<std::string>)>)>;
  void set_page_reader(ReadPage read) { read_page_ = std::move(read); }
  void set_packages(PackagesView& packages) { packages_ = &packages; }
  using StartJob = std::function<void(JobStart start)>;
  void set_job_starter(StartJob start) { start_job_ = std::move(start); }
  void set_scanned(std::function<bool()> scanned) { scanned_ = std::move(scanned); }
  void set_cluster(const NodeCluster& cluster) { cluster_ = &cluster; }
  void set_watchdog(const Watchdog& watchdog) { watchdog_ = &watchdog; }
  void set_cache(const TwoLevelCache& cache) { cache_ = &cache; }
  void set_trace_exporter(const TraceExporter& exporter) { trace_exporter_ = &exporter; }
  void set_own_catalogue(const OwnCatalogue& catalogue) { own_catalogue_ = &catalogue; }
  using MakeIdentityProof = std::function<Result<std::string>(std::string_view peer, std::string_view token)>;
  using AcceptLink = std::function<void(const std::string& from, RawConnection connection)>;
  /// The parts that exchange calls with other nodes.
  struct Links {
    CallRouter& router;
    const PeerLinks& links;
    const CallStatsTable& calls;  ///< calls of this node that other nodes run
    PeerUsage& peer_usage;
    TraceCollector::SendRequest send_request;
  };
  void set_network(NodeTls& tls, EnrolmentView* enrolment, const InventorySync& inventory) {
    inventory_ = &inventory;
    tls_ = &tls;
    enrolment_ = enrolment;
  }
  /// `is_removed`: whether the certificate of this node belongs to one that was removed from the cluster.
  void set_access(AccessView& access,
                  std::function<bool(std::string_view node_id, const TlsPeer&)> is_removed) {
    access_ = &access;
    is_removed_ = std::move(is_removed);
  }
  void set_deployments(DeploymentView& deployments) { deployments_ = &deployments; }
  void set_links(Links links, MakeIdentityProof prove, AcceptLink take) {
    links_.emplace(std::move(links));
    make_identity_proof_ = std::move(prove);
    accept_link_ = std::move(take);
  }

  /// Call it once a second.
  void tick() { activity_.tick(clock_.now()); }
  /// This node's figures in the event `samples`.
  [[nodiscard]] Value own_load() const;
  /// Without those with which nodes watch each other.
  [[nodiscard]] std::uint64_t running_calls() const { return activity_.read(clock_.now()).running; }
  /// `refused_config`: LiveConfig::refusal.
  [[nodiscard]] Value own_problems(const std::string& refused_config) const;

  [[nodiscard]] NodePhase phase() const;
  /// Whether each service in the folder has started, or failed.
  [[nodiscard]] bool services_have_started() const;
  /// Whether the node is stopping: it accepts no calls from outside any more.
  [[nodiscard]] bool stopping() const noexcept { return stopping_; }
  /// The member's row of /cluster/nodes.
  [[nodiscard]] Value row_of(const ClusterMember& member) const {
    return member.is_self ? self() : remote_row(member);
  }
  /// As of the last call of phase(). Any thread.
  [[nodiscard]] bool samples_are_old() const noexcept {
    return samples_are_old_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] const NodeFacts& facts() const noexcept { return facts_; }

  [[nodiscard]] Value health() const override;
  [[nodiscard]] Value cluster_status() const override;
  [[nodiscard]] Value cluster_nodes() const override;
  [[nodiscard]] Value known_nodes() const override { return rows(false); }
  [[nodiscard]] Value self() const override;
  [[nodiscard]] Value node_detail(std::string_view node_id) const override;
  [[nodiscard]] Value local_services() const override;
  [[nodiscard]] Value folder_problems() const override;
  [[nodiscard]] Value compiling() const override;
  [[nodiscard]] Value local_service(std::string_view name) const override;
  [[nodiscard]] CatalogueViewPtr catalogue() const override;
  [[nodiscard]] std::shared_ptr<const std::string> own_catalogue(std::string_view hash) const override {
    return own_catalogue_ == nullptr ? nullptr : own_catalogue_->find(hash);
  }
  [[nodiscard]] std::shared_ptr<const std::string> catalogue_text(std::string_view hash) const override;
  [[nodiscard]] std::string peer_audience() const override;
  [[nodiscard]] Result<void> admit_peer(const Caller& peer) override;
  [[nodiscard]] Result<CallerPtr> identify_peer(const TlsPeer& peer, bool accepts_returning) override;
  [[nodiscard]] EnrolmentView* enrolment() override { return enrolment_; }
  [[nodiscard]] AccessView* access() override { return access_; }
  [[nodiscard]] DeploymentView* deployments() override { return deployments_; }
  [[nodiscard]] PackagesView& packages() override { return *packages_; }
  [[nodiscard]] Result<std::string> make_identity_proof(std::string_view peer,
                                                        std::string_view token) override {
    return make_identity_proof_(peer, token);
  }
  void accept_link(const std::string& from, RawConnection connection) override {
    accept_link_(from, std::move(connection));
  }
  [[nodiscard]] Explanation explain(const Target& target, const MethodPath& path, bool here) override {
    return links_->router.explain(target, path, here);
  }
  [[nodiscard]] std::vector<TracedCall> traces() const override;
  [[nodiscard]] TraceReader follow_traces() const override { return TraceReader(traces_); }
  void find_trace(const std::string& trace, std::move_only_function<void(Value spans)> done) override;
  [[nodiscard]] Value config() const override;
  [[nodiscard]] std::vector<ReadyCheck> ready_checks() const override;
  [[nodiscard]] std::vector<ReadyCheck> live_checks() const override;
  [[nodiscard]] std::string metrics(MetricsFormat format) const override;
  void run_service_command(std::string_view name, ServiceCommand command, Role by,
                           std::move_only_function<void(Result<Value>)> done) override {
    run_service_command_(
        name, command, by,
        [this, name = std::string(name), done = std::move(done)](Result<Value> result) mutable {
          if (Value row = result ? local_service(name) : Value(); !row.is_null()) result = std::move(row);
          done(std::move(result));
        });
  }
  void forward_service_command(const std::string& node_id, const std::string& service, ServiceCommand command,
                               const Caller& by, std::move_only_function<void(Result<Value>)> done) override;
  void run_node_command(std::string_view node_id, const NodeCommandRequest& request,
                        std::move_only_function<void(Result<Value>)> done) override {
    run_node_command_(std::string(node_id), request, std::move(done));
  }
  void check_reachability(std::string_view node_id,
                          std::move_only_function<void(Result<Value>)> done) override {
    check_reachability_(node_id, std::move(done));
  }
  [[nodiscard]] std::vector<NodeLoad> node_loads() override;
  void read_page(std::string_view service, std::string_view path, bool only_here,
                 std::move_only_function<void(Result<std::string>)> done) override {
    read_page_(service, path, only_here, std::move(done));
  }
  void start_job(JobStart start) override { start_job_(std::move(start)); }
  [[nodiscard]] LiveEvents& events() override { return events_; }
  void read_audit(const AuditQuery& query, std::move_only_function<void(Result<AuditRows>)> done) override {
    audit_.read(query, std::move(done));
  }
  [[nodiscard]] bool can_record() const override { return audit_.writable(); }
  [[nodiscard]] std::string recording_problem() const override { return audit_.problem(); }
  void record_denial(const AuditEvent& event) override { audit_.record_denial(event); }
  void record(const AuditEvent& event, std::function<void(bool)> done) override {
    audit_.record(event, std::move(done));
  }
  [[nodiscard]] std::uint64_t record_start(const AuditEvent& event, std::function<void(bool)> done) override {
    return audit_.record_start(event, std::move(done));
  }
  void set_audit_view(AuditView& view) { audit_view_ = &view; }
  [[nodiscard]] AuditView& audit() override { return *audit_view_; }

 private:
  struct LoopParts {
    const HttpServer* server;
    const P2PServiceLayer* layer;
    const LoopPulse* pulse;
  };

  [[nodiscard]] std::string_view state() const;
  /// forbidden unless the caller is another living member.
  [[nodiscard]] Result<void> check_member(const Caller& peer) const;
  [[nodiscard]] ClusterViewPtr cluster() const;
  /// The members, and the machines of the inventory that gossip does not know. Only on the main loop.
  [[nodiscard]] ClusterViewPtr fleet() const;
  void add_inventory_facts(Value& row, const ClusterMember* member) const;
  /// As announced to the other nodes.
  [[nodiscard]] DegradedReasons degraded_reasons() const {
    return watchdog_ == nullptr ? DegradedReasons() : watchdog_->degraded_reasons();
  }
  [[nodiscard]] std::string degraded_text(const ClusterMember& member) const;
  [[nodiscard]] Value remote_row(const ClusterMember& member) const;
  [[nodiscard]] Value rows(bool with_figures) const;
  void add_usage(Value& row) const;
  [[nodiscard]] Value round_trip(std::string_view node_id) const;
  [[nodiscard]] std::chrono::nanoseconds longest_stall() const;
  [[nodiscard]] std::string timestamp() const { return rfc3339(clock_.wall()); }
  [[nodiscard]] double uptime() const { return seconds(clock_.now() - facts_.started); }

  NodeFacts facts_;
  Executor& loop_;
  const Clock& clock_;
  ServiceRegistry& services_;
  MethodRegistry& methods_;
  CallStatsTable& calls_;
  // without the calls with which nodes watch each other
  CallActivity activity_{calls_,
                         {{"system", "get_activity"},
                          {"system", "get_problems"},
                          {"system", "read_log"},
                          {"system", "read_audit"},
                          {"system", "read_calls"},
                          {"system", "read_job"},
                          {"system", "read_command"},
                          {"system", "follow_command"}}};
  ServiceMetrics& cells_;
  NodeAudit& audit_;
  AuditView* audit_view_ = nullptr;
  std::vector<LoopParts> loops_;
  const Log& log_;
  const NodeCounters& counters_;
  const Config& config_;  // the current one: parts of it change while the node runs
  std::function<bool()> scanned_;
  ServiceCommandRunner run_service_command_;
  const OwnCatalogue* own_catalogue_ = nullptr;
  const TwoLevelCache* cache_ = nullptr;
  const TraceExporter* trace_exporter_ = nullptr;
  const NodeCluster* cluster_ = nullptr;      // null until it is created
  const Watchdog* watchdog_ = nullptr;        // likewise
  const NodeTls* tls_ = nullptr;              // null in local mode
  const InventorySync* inventory_ = nullptr;  // likewise
  EnrolmentView* enrolment_ = nullptr;
  AccessView* access_ = nullptr;
  DeploymentView* deployments_ = nullptr;
  PackagesView* packages_ = nullptr;
  std::function<bool(std::string_view, const TlsPeer&)> is_removed_;
  NodeCommandRunner run_node_command_;
  CheckReachability check_reachability_;
  ReadPage read_page_;
  StartJob start_job_;
  std::optional<Links> links_;
  std::vector<const TraceRing*> traces_;
  MakeIdentityProof make_identity_proof_;
  AcceptLink accept_link_;
  LiveEvents events_;
  UsedTokens used_tokens_{Authenticator::peer_token_memory};
  bool stopping_ = false, drained_ = false;
  mutable std::atomic<NodePhase> phase_seen_{NodePhase::starting};  // for other threads, like the next one
  mutable std::atomic<bool> samples_are_old_{false};
};

}  // namespace p2p
