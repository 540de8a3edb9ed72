// PeerLinks: this node's links to all other nodes, opened by the first call to a node and kept. Implements
// bridge's RemoteCaller.
//
// A call to a node without a link waits until there is one, within its own deadline. When a link ends or its
// node dies, the calls on it end at once with node_unreachable; the error's detail says what is known about
// them:
//
//   reason             sent
//   refused            false   no connection to the node
//   connection_lost    true    the call may have run
//   node_died          true    the cluster has declared the node dead
//   node_stalled       true    the node's main loop has been blocked for too long (code: unavailable)
//
// Two nodes that connect to each other at the same time have two links: each sends its calls on its own one,
// and either uses the other one if its own is lost.
//
// Threads:  the home loop's.
// Lifetime: `rpc` and the loop outlive it. It outlives the call runner's records, which cancel calls here.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/log/log.hpp"
#include "bridge/remote_caller.hpp"
#include "peer/peer_link.hpp"

namespace p2p {

/// The state of a linked node, as seen by the cluster.
enum class PeerHealth { healthy, stalled, gone };

class PeerLinks final : public RemoteCaller, private PeerLinkListener {
 public:
  static constexpr std::size_t max_calls_per_node = 4096;  ///< pending calls to one node
  static constexpr std::size_t max_connecting = 16;        ///< connection attempts at once; others wait
  static constexpr std::size_t max_preparing = 32;         ///< further attempts, for `prepare`
  static constexpr std::chrono::seconds prepare_pause{10};
  static constexpr std::chrono::seconds stalled_timeout{5};
  static constexpr std::chrono::seconds unknown_node_retry_time{2};

  struct Hooks {
    using ConnectCallback = std::move_only_function<void(Result<PeerConnection>)>;
    /// Calls `done` later, never within the call.
    std::function<void(const std::string& node, ConnectCallback done)> connect;
    /// Reports that a link broke, so that the cluster checks whether the node is alive.
    std::function<void(const std::string& node)> suspect_node;
  };

  PeerLinks(Loop& loop, PeerLink::Identity self, RPCMethods& rpc, Log& log, Hooks hooks);
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;
  ~PeerLinks();

  std::uint64_t send(std::string_view node, const RemoteCall& call, RemoteListener& listener) override;
  void cancel(std::uint64_t call, Stop why) override;
  void grant_items(std::uint64_t call, std::uint32_t items) override;

  /// Opens links to those of `nodes` that have none, a few at a time, so that the first call to all of them does not wait for as
  /// many handshakes. Replaces the earlier list. A node is tried at most once in `prepare_pause`.
  void prepare(std::vector<std::string> nodes);

  /// Adds a link that the other node has opened.
  void add_incoming(const std::string& node, PeerConnection connection);
  /// Called after each change of the cluster. `health_of` returns the state of one start of a node.
  using HealthOf = std::function<PeerHealth(std::string_view node, std::string_view inst)>;
  void update_health(const HealthOf& health_of);

  /// Closes the links to a node whose address has changed, or all links if this node's own has: nothing arrives there
  /// any more. Pending calls end with an error, later ones connect anew.
  void address_changed(const std::string& node);

  /// Tells all nodes that this one accepts no new calls.
  void send_go_away();
  /// Runs `done` once, perhaps within this call, when no call of another node is running here and the results
  /// are sent; for sending them there is one second.
  void when_drained(Job done, Instant sent_by = Instant::max());
  /// Closes all links; pending calls end with an error.
  void stop();

  struct Stats {
    std::size_t links = 0, connecting = 0;
    std::uint64_t bytes_in = 0, bytes_out = 0, opened = 0, broken = 0;
  };
  [[nodiscard]] Stats stats() const;

 private:
  /// A call that waits for a link to be opened.
  struct QueuedCall {
    std::uint32_t id;
    RemoteCall call;
    std::string path, params;
  };
  struct PeerState {
    std::unique_ptr<PeerLink> outgoing, incoming;  // opened by this node, and by the other one
    std::deque<QueuedCall> queued_calls;
    std::size_t pending_calls = 0;
    bool connecting = false;            // or waiting to connect
    std::uint32_t attempt = 0;          // the last one to connect; results of earlier ones are dropped
    Instant rejected_since{};           // since when the node rejects this one as unknown; zero: it does not
    Instant prepare_after{};            // no link is opened in advance before this
    bool is_draining = false;           // it accepts no new calls
    Instant stalled{};                  // since when its main loop is blocked; zero: it is not
    bool stalled_calls_failed = false;  // the calls that were pending then have been ended
    [[nodiscard]] PeerLink* open_link() const noexcept {
      return outgoing != nullptr ? outgoing.get() : incoming.get();
    }
  };
  using PeerMap = std::map<std::string, PeerState, std::less<>>;  // by node
  /// A call sent to another node. Its index is its id on the wire, which is free again when the other node
  /// has responded: cancelled calls get a response, too.
  struct SentCall {
    RemoteListener* listener = nullptr;   // null: cancelled, or free
    PeerLink* link = nullptr;             // null: waiting for one
    PeerMap::value_type* peer = nullptr;  // null: free. A peer's entry is kept while it has calls
    std::uint32_t item_credit = 0;        // number of items that the other node may still send
  };
  [[nodiscard]] PeerMap::value_type& peer_entry(std::string_view node);
  void schedule_sweep();
  [[nodiscard]] std::uint32_t allocate_call(PeerMap::value_type& peer, RemoteListener& listener);
  void fail_later(std::uint32_t id, Error error);
  void finish(std::uint32_t id, Result<Value> result, std::int64_t age_ns = -1);
  void connect(const std::string& node);
  void connect_next();
  void prepare_next();
  void begin_attempt(const std::string& node, PeerState& peer, std::size_t PeerLinks::* running);
  void on_connected(const std::string& node, std::uint32_t attempt, Result<PeerConnection> connection);
  [[nodiscard]] bool retry_unknown_node(const std::string& node, PeerState& peer, const Error& why);
  void send_queued(PeerState& peer);
  void fail_queued(PeerState& peer, const Error& why);
  void fail_calls(const PeerLink& link, const Error& why);
  void cancel_stalled_calls(PeerLink& link, const Error& why);
  void cancel_with_error(PeerLink& link, std::uint32_t id, Stop stop, const Error& why);
  void close_link(const std::string& node, std::unique_ptr<PeerLink>& link, const Error& why);
  void sweep();
  [[nodiscard]] SentCall* find_pending(const PeerLink& link, std::uint32_t id);

  void on_result(PeerLink& link, std::uint32_t call, Result<Value> result, std::int64_t age_ns) override;
  [[nodiscard]] Result<void> on_item(PeerLink& link, std::uint32_t call, Value item) override;
  void on_item_lost(PeerLink& link, std::uint32_t call, const Error& why) override;
  void on_progress(PeerLink& link, std::uint32_t call, double value, std::string_view text) override;
  void on_go_away(PeerLink& link) override;
  void on_warning(const std::string& text) override;
  void on_link_closed(PeerLink& link, const std::string& why) override;

  Loop& loop_;
  const PeerLink::Identity local_node_;
  RPCMethods& rpc_;
  Log& log_;
  Hooks hooks_;
  PeerMap peers_;
  std::deque<SentCall> pending_;  // by id - 1
  std::vector<std::uint32_t> free_ids_;
  std::deque<std::string> to_connect_;  // nodes waiting to be connected to
  std::vector<std::string> to_prepare_;
  std::size_t connecting_ = 0, preparing_ = 0;
  // Destroyed in the next turn: a callback of one may be running.
  std::vector<std::unique_ptr<PeerLink>> closed_links_;
  Executor::TimerId sweep_timer_ = 0;
  Stats link_totals_;  // links ever opened and broken, and the bytes of those that are closed
  bool stopped_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p
