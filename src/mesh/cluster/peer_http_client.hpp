// PeerHttpClient: sends HTTP requests to other nodes in this node's own name: fetches catalogues, orders a
// node to drain, and opens the connections for remote calls (peer). Requests and responses are small, so that
// a node that hangs costs one connection until the timeout.
//
//   client.send({.node = "web-1", .purpose = "catalog", .target = "/peer/catalog/9f2c41d07be3a816"}, done);
//
// Gossip provides the nodes' addresses (cluster_changed). A request ends at once when its node dies, leaves
// or restarts. Each request carries a token signed for its target node, so that the token cannot be used
// elsewhere. With TLS there is no token: both nodes are identified by their certificates.
//
// Threads:  the loop's.
// Lifetime: the loop outlives it. After stop(), or its destruction, no callback runs.
// Does not: follow redirects or cache. It repeats a request only if a kept connection turns out to be closed.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/cluster_view.hpp"
#include "cluster/kept_connections.hpp"
#include "net/http_client/http_fetch.hpp"
#include "net/http_server/http_server.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

struct PeerHttpRequest {
  std::string node;
  std::string purpose;    ///< "catalog"; one request at a time for each node and purpose
  std::string target;     ///< "/peer/catalog/..."
  std::string json{};     ///< request body; makes the request a POST
  std::string upgrade{};  ///< protocol of the Upgrade header, for `connect`
  std::size_t body_limit = 1024 * 1024;
  std::chrono::milliseconds timeout{5000};
  bool keeps_connection = false;  ///< as in PeerRoute
  SocketKind socket_kind = SocketKind::descriptor;
};

/// `loopback`: this node listens on loopback only, and sends no requests beyond it, whatever addresses gossip
/// reports.
enum class PeerReach { loopback, everywhere };

class PeerHttpClient {
 public:
  static constexpr std::size_t max_per_purpose = 16;  ///< running requests of one purpose, over all nodes

  /// What is signed of a request: the node, which start of it, and the content.
  struct UnsignedRequest {
    std::string_view node, instance, method, target, body;
  };
  /// Creates a token for this request only.
  using Sign = std::function<Result<std::string>(const UnsignedRequest&)>;
  /// Gets the body of a response with status 200.
  using Done = std::move_only_function<void(Result<std::string>)>;

  /// Verifies that the responding node is `node`: `proof` must be its signature for the request that `token`
  /// belongs to. Another process at its address cannot create one.
  using Verify =
      std::function<Result<void>(const std::string& node, std::string_view proof, std::string_view token)>;

  /// How to reach a node: with TLS in network mode. `check_server` of the result verifies its identity.
  using AddressOf = std::function<ServerAddress(const ClusterMember&)>;

  PeerHttpClient(Loop& loop, Sign sign, PeerReach reach, Verify verify = {}, AddressOf address_of = {})
      : loop_(loop),
        sign_(std::move(sign)),
        verify_(std::move(verify)),
        address_of_(std::move(address_of)),
        reach_(reach) {}
  PeerHttpClient(const PeerHttpClient&) = delete;
  PeerHttpClient& operator=(const PeerHttpClient&) = delete;
  ~PeerHttpClient() { stop(); }

  /// `done` runs once, in a later turn of the loop: with the body, or with an error: node_not_found when
  /// gossip does not know the node; node_unreachable; timeout; too_large; overloaded when too many requests
  /// of the purpose, or the same one, are running; for another status its meaning (not_found,
  /// unauthenticated, forbidden) or the error that the node reports (never overloaded); unavailable when its
  /// response is invalid.
  void send(PeerHttpRequest request, Done done);

  struct Connection {
    StreamSocket socket;
    std::string instance;     ///< identifies one start of the node
    std::string read;         ///< bytes already received
    ConnectionReuse reuse{};  ///< as in RawConnection
  };
  using ConnectCallback = std::move_only_function<void(Result<Connection>)>;
  /// Like `send`, for a connection upgraded to `request.upgrade`. The identity of the other node is verified.
  void connect(PeerHttpRequest request, ConnectCallback done);

  /// Updates the known nodes. Requests to those that are gone, or have another address, end.
  void cluster_changed(const ClusterViewPtr& view);
  /// The address of this node has changed: no response would arrive, so all requests end.
  void own_address_changed();
  /// Cancels running requests without calling back.
  void stop();

  [[nodiscard]] std::size_t pending_requests() const noexcept { return pending_.size(); }

 private:
  using Key = std::pair<std::string, std::string>;  // node, purpose
  struct SignedRequest {
    std::string instance;    // of the node when the request was sent
    std::string token;       // of the request
    ConnectionReuse keep{};  // null: the request has not asked to keep its connection
  };
  using ResponseCallback = std::move_only_function<void(Result<HttpFetchResponse>, const SignedRequest&)>;
  struct PendingRequest : SignedRequest {
    Endpoint to;
    HttpFetch http;
    ResponseCallback done;
  };

  void start(PeerHttpRequest request, ResponseCallback done);
  [[nodiscard]] ConnectionReuse keep_later(const ClusterMember& member, const ServerAddress& server);
  void fail_later(ResponseCallback done, Error why);
  void end_lost(const std::function<bool(const std::string& node, const PendingRequest&)>& is_lost,
                const char* why);
  void on_response(const Key& key, Result<HttpFetchResponse> response);
  /// Ends a request that failed because of the dates in the node's certificate.
  void compare_clocks(const Key& key, const ServerAddress& server, Error error);

  Loop& loop_;
  Sign sign_;
  Verify verify_;
  AddressOf address_of_;  // null: without TLS
  PeerReach reach_;
  ClusterViewPtr view_ = std::make_shared<const ClusterView>();
  std::map<Key, PendingRequest> pending_;
  KeptConnections kept_{loop_};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // false: posted callbacks are discarded
};

}  // namespace p2p
