// Peers: the only way in which a feature reaches other nodes. It offers two kinds of traffic.
//
// A *request* is sent in the node's own name. A feature declares it once, and both sides use that declaration:
//
//   constexpr PeerRoute drain_route{.verb = "POST", .pattern = "/peer/drain", .scope = "admin:nodes"};
//   peers.handle(drain_route, [](const PeerCall& call, NodeDone reply) { reply(Value{{"draining", true}}); });
//   peers.request(drain_route, {.node = "web-1", .body = order}, [](Result<Value> response) { ... });
//
// A *call* runs a method of a service with the rights of its caller, and may stream its result.
//
// Requests travel over HTTP and calls on links; docs/adr/0033-features-and-the-fleet.md explains why.
//
// Threads:  the main loop.
// Lifetime: no callback of a request runs after the node has stopped.
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/json/json.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/peer_http_client.hpp"
#include "fleet/broadcast.hpp"
#include "model/audit_event.hpp"
#include "net/http_server/http_server.hpp"
#include "registry/rpc_methods.hpp"

namespace p2p {

/// A kind of request between nodes. Only live members of the cluster may send it.
struct PeerRoute {
  std::string_view verb;
  std::string_view pattern;  ///< "/peer/traces/{trace_id}"
  std::string_view
      scope{};  ///< in network mode, workers have only "read:cluster", and those that may not call none
  /// Also accepts nodes that return after a long time: their certificate has expired, or gossip does not know them.
  bool accepts_returning = false;
  bool accepts_removed_coordinator = false;  ///< as in RoutePolicy
  std::string_view content_type{};  ///< if set, the handler replies with a string, which is sent as it is
  std::size_t max_request = 0;      ///< bytes, if more than http.max_body are needed
  std::size_t max_response = std::size_t{1024} * 1024;
  json::Limits response_limits{};
  std::chrono::milliseconds timeout{5000};
  /// For frequent requests that may safely arrive twice: their connection stays open for the next one. That of a channel
  /// does so if the relay gets its `reuse`.
  bool keeps_connection = false;
};

/// A request as its sender describes it.
struct PeerMessage {
  std::string node{};
  std::string path{};  ///< replaces the pattern from its first brace on
  Value body{};        ///< of a POST
  /// If set, the request is refused as `overloaded` while the node has another one with this purpose.
  std::string purpose{};
  std::chrono::milliseconds timeout{0};  ///< 0: that of the route
};

/// A request as its handler gets it. Valid until the handler returns.
struct PeerCall {
  const Caller& from;  ///< its `subject` is the id of the node
  Value body;          ///< an object
  std::array<std::string_view, 2> path_params{};
  Endpoint address{};         ///< where the request came from
  std::string_view serial{};  ///< of the node's certificate; empty in local mode
  AuditEvent event{};         ///< for a record of this request; without action and object
  bool is_relayed = false;    ///< it came through a hub, so `address` is only what the hub says
};

class Peers {
 public:
  /// For requests to many nodes. Each running one needs a connection.
  static constexpr FanOutRules request_rules{.batch = {PeerHttpClient::max_per_purpose}};

  using Handler = std::function<void(const PeerCall& call, NodeDone reply)>;
  using TextDone = std::move_only_function<void(Result<std::string>)>;
  using ConnectionDone = std::move_only_function<void(Result<RawConnection>)>;
  /// `reply` gets an error, or the function that takes the connection. That is destroyed if the other node has gone.
  using Acceptor = std::function<void(const PeerCall& call,
                                      std::move_only_function<void(Result<RawConnectionHandler>)> reply)>;
  struct Handled {
    PeerRoute route;
    Handler handler{};
    Acceptor acceptor{};  ///< instead of `handler`
  };
  static constexpr std::string_view channel_protocol = "p2p-channel/1";
  /// The node's gossip and connections. Tests provide only what they use.
  struct Network {
    std::function<ClusterViewPtr()> members{};
    std::function<void(PeerHttpRequest, TextDone)> send{};
    std::function<void(PeerHttpRequest, PeerHttpClient::ConnectCallback)> connect{};
    std::function<void(std::string_view key, std::string value)> set_tag{};
    std::function<void(std::string name)> send_event{};
    std::function<void(std::string node, std::move_only_function<void(Result<void>)> done)> forget{};
    RPCMethods* rpc = nullptr;
    Loop* sockets = nullptr;  ///< the loop for requests to addresses
  };

  Peers(Executor& loop, std::string self, Network network)
      : loop_(loop), self_(std::move(self)), network_(std::move(network)) {}
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;
  ~Peers() = default;

  [[nodiscard]] Executor& loop() const noexcept { return loop_; }
  /// The id of this node.
  [[nodiscard]] const std::string& self() const noexcept { return self_; }

  // ---------------------------------------------------------------- membership

  /// The nodes that gossip knows.
  [[nodiscard]] ClusterViewPtr members() const { return network_.members(); }
  /// The members, and the machines of the inventory that gossip does not know.
  [[nodiscard]] ClusterViewPtr machines() const { return inventory_ ? inventory_() : members(); }
  void use_inventory(std::function<ClusterViewPtr()> machines) { inventory_ = std::move(machines); }
  /// The ids of the other nodes that are alive or suspected.
  [[nodiscard]] std::vector<std::string> live_others() const;
  /// Sets a tag of this node in gossip.
  void set_tag(std::string_view key, std::string value) const { network_.set_tag(key, std::move(value)); }
  /// Sends a gossip event to all nodes, which receive it once or not at all.
  void send_event(std::string name) const { network_.send_event(std::move(name)); }
  /// Removes a member that is dead or has left from gossip; conflict when it is alive.
  void forget(
      std::string node, std::move_only_function<void(Result<void>)> done = [](const Result<void>&) {}) const {
    network_.forget(std::move(node), std::move(done));
  }

  // ---------------------------------------------------------------- requests

  /// Call it while the feature is installed; the HTTP API then gets a route for it.
  void handle(const PeerRoute& route, Handler handler) { handlers_.push_back({route, std::move(handler)}); }
  [[nodiscard]] std::span<const Handled> handlers() const noexcept { return handlers_; }

  /// `done` gets the parsed response, or an error as from PeerHttpClient::send. not_found means that the node's release
  /// does not know the route, unless the handler itself replies with it.
  void request(const PeerRoute& route, PeerMessage message, NodeDone done);
  /// The same for a route with a `content_type`.
  void request_text(const PeerRoute& route, PeerMessage message, TextDone done);
  /// Sends a request to an address, whatever gossip knows about it. `done` gets the response, whatever its status.
  void request_at(const ServerAddress& address, const PeerRoute& route, const PeerMessage& message,
                  HttpFetchCallback done) const;

  // ---------------------------------------------------------------- channels

  /// Like `handle`, for a POST route whose connection becomes a byte channel.
  void accept(const PeerRoute& route, Acceptor acceptor) {
    handlers_.push_back({route, {}, std::move(acceptor)});
  }
  /// Like `request`, for such a route.
  void connect(const PeerRoute& route, PeerMessage message, ConnectionDone done);

  // ---------------------------------------------------------------- calls

  /// These four are the functions of RPCMethods; `request.target` names the node.
  void call(CallRequest request, std::string peer, NodeDone done) const {
    network_.rpc->call(std::move(request), std::move(peer), std::move(done));
  }
  void call(CallRequest request, RpcCall& call) const { network_.rpc->call(std::move(request), call); }
  [[nodiscard]] bool take_item(RpcCall& call, Value& item) const {
    return network_.rpc->take_item(call, item);
  }
  void cancel(RpcCall& call) const { network_.rpc->cancel(call); }
  [[nodiscard]] Revocations& revocations() const noexcept { return network_.rpc->revocations(); }
  [[nodiscard]] const Rights& rights() const { return revocations().rights(); }

  /// Calls a method on many nodes. `on_row` gets each node's row as it arrives, and `done` runs after the last one.
  void call_all(BroadcastOptions options, std::vector<std::string> nodes, BroadcastOrigin origin,
                std::function<void(FanOutRow& row)> on_row, Job done) const;

  struct OwnCall {
    std::string node, method;
    Value params{};
    Role role = Role::viewer;  ///< the least one that the method requires
    std::chrono::milliseconds timeout{2'000};
    std::string service = "system";
  };
  /// Calls a method in this node's own name.
  void call_as_node(OwnCall own, NodeDone done) const;

 private:
  Executor& loop_;
  const std::string self_;
  const Network network_;
  std::function<ClusterViewPtr()> inventory_;
  std::vector<Handled> handlers_;
  std::uint64_t requests_ = 0;
};

/// Runs `work` with a loop and peers of its own, until it calls `done`. For requests to addresses before the node's loop
/// runs, while clients must still wait.
void run_before_start(const Clock& clock, const std::function<void(Peers& peers, Job done)>& work);

/// The member `actor` of a command that a node forwards for a user. The user's token is never sent to another node.
[[nodiscard]] Value forwarded_actor(const Caller& by);
/// The audit event of such a command, with that user as its caller. forbidden when the user has a lower role than `least`.
[[nodiscard]] Result<AuditEvent> forwarded_event(const PeerCall& call, std::string action, std::string object,
                                                 Role least = Role::operator_);

}  // namespace p2p
