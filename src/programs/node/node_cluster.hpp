// NodeCluster: connects this node with the cluster. It configures and runs GossipDriver and Tunnels, announces this
// node's tags and services, provides the view of the other nodes and their catalogues, and owns the HTTP
// client for requests to them. A node that dials out has no gossip, and a node in local mode has no tunnels.
//
// Threads:  the main loop, unless stated otherwise.
// Lifetime: created after the services, whose states it announces, and before the watchdog, which reports
//           this node's health to it.
// Does not: run calls on other nodes.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/secrets/secret.hpp"
#include "cluster/catalogue_fetcher.hpp"
#include "cluster/gossip_driver.hpp"
#include "cluster/peer_http_client.hpp"
#include "config/config.hpp"
#include "feature/node_facts.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/udp_socket.hpp"
#include "node/loop_pulse.hpp"
#include "tunnel/tunnels.hpp"

namespace p2p {

class NodeCluster final : private GossipListener {
 public:
  struct Parts {
    Loop& loop;
    const Clock& clock;
    Random& random;
    BlockingPool& pool;
    Log& log;
  };
  struct Hooks {
    Job join_failed;  ///< no node was joined within join.timeout
    /// another node has the same id and keeps it; the text says which
    std::function<void(const std::string&)> id_in_use;
    std::function<void(const std::vector<std::string>&)> save_members;
    std::function<bool(const std::vector<Secret>&)> save_keys = {};  ///< both as in GossipSettings
    PeerHttpClient::Sign sign;                                       ///< signs requests to other nodes
    PeerHttpClient::Verify verify = {};         ///< verifies the identity of the node that responds
    PeerHttpClient::AddressOf address_of = {};  ///< how to reach a node; null: without TLS
    /// The address of this or another node has changed while it runs, so connections lead nowhere.
    std::function<void(const std::string& node)> moved = {};
    /// Changes of other nodes, in their order; the view is the one after them.
    std::function<void(const ClusterViewPtr&, const std::vector<gossip::MemberEvent>&)> changed = {};
    /// The view with the machines of the inventory, so that a request to one that is off is not "no such node".
    std::function<ClusterViewPtr()> fleet = {};
    std::function<void()> before_change = {};  ///< catalogue() may be about to lose services
    std::vector<std::string> seeds = {};       ///< where a coordinator joins; a worker uses join.coordinators
    std::function<void(RelayedConnection)> relayed = {};  ///< a hub has brought a connection
  };

  /// invalid_params when the tags are too large.
  [[nodiscard]] static Result<std::unique_ptr<NodeCluster>> make(const Config& config, const NodeFacts& facts,
                                                                 std::vector<Secret> keys,
                                                                 std::vector<std::string> remembered,
                                                                 std::unique_ptr<UdpSocket> udp, Parts parts,
                                                                 Hooks hooks);

  /// Gossip starts as soon as all services are ready to be announced, or a second later. Until then nodes
  /// that knew this one before its restart keep their state of it.
  void start();
  /// Takes over a connection that carries gossip. Any thread.
  void accept_stream(HttpServer::Diverted connection) {
    if (driver_)
      driver_->accept_stream(connection.socket.release(), connection.client, std::move(connection.read));
  }
  /// Sets the tags of the operator.
  void set_tags(const std::map<std::string, std::string>& tags);
  /// Announces this node's services and the hashes of its catalogue, in the tags `svc`, `cat_index` and `cat`:
  /// `whole_hash` is that of the document for nodes of earlier versions. Tags change at most once a second. `complete`:
  /// no service is still starting.
  void announce_services(std::vector<std::string> services, const CatalogueDocumentPtr& document,
                         std::string whole_hash, bool complete);
  void set_draining(bool draining) {
    driver_ ? driver_->set_draining(draining) : tunnels_->set_draining(draining);
  }
  void set_keys(std::vector<Secret> keys) {
    if (driver_) driver_->set_keys(std::move(keys));
  }
  /// Sets a tag of a feature.
  void set_tag(std::string_view key, std::string value);
  /// Sets the tag `deg`, the reasons why this node is degraded; empty: none. Any thread.
  void set_degraded_reasons(std::string reasons) {
    driver_ ? driver_->set_degraded_reasons(std::move(reasons))
            : tunnels_->set_degraded_reasons(std::move(reasons));
  }
  /// As GossipDriver::forget_node.
  void forget(std::string node, std::move_only_function<void(Result<void>)> done);
  /// Sends an event to all nodes, which receive it once or not at all.
  void send_event(std::string name, std::string payload) {
    driver_ ? driver_->user_event(std::move(name), std::move(payload))
            : tunnels_->send_event({std::move(name), std::move(payload)});
  }
  /// Probes the node soon, because a connection to it was lost.
  void probe_soon(const std::string& node);
  /// As GossipDriver::join.
  void join(const Endpoint& at) {
    if (driver_) driver_->join(at);
  }
  /// As GossipDriver::withdraw.
  void withdraw() {
    if (driver_) driver_->withdraw();
  }
  /// Leaves the cluster; `done` runs when enough nodes know, or there are no others.
  void leave(Job done);
  /// Leaves the cluster while the main loop is blocked; `has_left` says whether enough nodes know. Any
  /// thread.
  void leave_without_main_loop() {
    driver_ ? driver_->leave() : tunnels_->leave([] {});
  }
  [[nodiscard]] bool has_left() const {
    return driver_ ? !driver_->has_started() || driver_->has_left() : tunnels_->has_left();
  }
  void stop() {
    parts_.loop.cancel(std::exchange(start_timer_, 0));
    parts_.loop.cancel(std::exchange(address_timer_, 0));
    fetcher_.stop();
    peer_client_.stop();
    if (tunnels_) tunnels_->stop();
    if (driver_) driver_->stop();
  }

  /// Any thread.
  [[nodiscard]] ClusterViewPtr view() const {
    return driver_ ? with_dial_out_nodes(driver_->view()) : tunnels_->view();
  }
  /// Null in local mode.
  [[nodiscard]] Tunnels* tunnels() noexcept { return tunnels_.get(); }
  /// The address that is announced to other nodes.
  [[nodiscard]] const Endpoint& advertised() const noexcept { return advertised_; }
  /// Which nodes offer which methods. Any thread.
  [[nodiscard]] CatalogueViewPtr catalogue() const { return fetcher_.view(); }
  /// The text of a catalogue document that this node has, its own or that of another node; null: it has none with this
  /// hash.
  [[nodiscard]] std::shared_ptr<const std::string> catalogue_text(std::string_view hash) const {
    return fetcher_.text(hash);
  }
  /// The client for signed HTTP requests to other nodes.
  [[nodiscard]] PeerHttpClient& peer_client() noexcept { return peer_client_; }
  [[nodiscard]] const GossipCounters& counters() const noexcept {
    return driver_ ? driver_->counters() : no_counters_;
  }

 private:
  NodeCluster(Parts parts, Hooks hooks, PeerReach reach);

  void on_cluster_changed(const ClusterViewPtr& view,
                          const std::vector<gossip::MemberEvent>& events) override;
  void on_id_conflict(const Endpoint& at) override { hooks_.id_in_use(at.text()); }
  void on_left() override;
  [[nodiscard]] Result<void> make_tunnels(const Config& config);
  [[nodiscard]] ClusterViewPtr with_dial_out_nodes(const ClusterViewPtr& gossip) const;
  void on_members_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events);
  void begin_joining();
  void start_gossip();
  void use_operator_tags(const std::map<std::string, std::string>& tags);
  void announce_tags();
  void fetch_catalogues(const CatalogueTracker::FetchRequest& request, CatalogueFetcher::FetchCallback done);
  void follow_address();
  void use_address(const Result<Endpoint>& found);
  void report_moved(const ClusterView& view, const std::vector<gossip::MemberEvent>& events);

  Parts parts_;
  Endpoint advertised_;
  std::string self_id_;
  ClusterViewPtr last_view_;  ///< that on_cluster_changed got last
  Hooks hooks_;
  gossip::Tags base_tags_, own_tags_, announced_tags_;
  std::vector<std::string> services_;
  std::chrono::milliseconds join_timeout_{0};
  Executor::TimerId join_timer_ = 0, start_timer_ = 0, address_timer_ = 0;
  /// Determines the address to announce, which may block; null when it is configured.
  std::function<Result<Endpoint>()> find_address_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();  ///< for jobs on the pool
  Job on_left_;
  mutable struct {
    std::mutex mutex;
    ClusterViewPtr gossip, relayed, both;
  } merged_;
  const GossipCounters no_counters_{};
  CatalogueFetcher fetcher_;
  PeerHttpClient peer_client_;  // destroyed before the members above, which use it
  std::unique_ptr<Tunnels> tunnels_;
  std::unique_ptr<GossipDriver> driver_;  // destroyed first: its thread calls the hooks
};

/// The address that other nodes connect to: configured, or the one where it listens. When it listens on all, the one
/// from which it reaches its coordinator; a coordinator has that of its default route.
[[nodiscard]] Result<Endpoint> advertised_address(const Config& config, const Endpoint& listen);
/// The tag `svc`: the names, sorted; if they exceed `room` bytes it ends with the number of the others,
/// ",+3".
[[nodiscard]] std::string services_tag(std::vector<std::string> names, std::size_t room = 200);
/// The maximum length of `svc`, at most 200 bytes, so that it fits beside `others` and tags that may be added
/// later.
[[nodiscard]] std::size_t services_room(gossip::Tags others);
/// The tag `inst`: the start in milliseconds, base 36, and four random characters.
[[nodiscard]] std::string instance_tag(WallTime start, Random& random);

}  // namespace p2p
