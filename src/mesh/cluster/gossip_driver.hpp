// GossipDriver: runs gossip with real sockets and time. It owns the gossip thread, the sockets and the keys;
// SerfCore makes the decisions. The members are published as a ClusterView; events are reported to a listener
// on the main loop.
//
// Gossip has a thread of its own, so that a service that blocks the main loop makes its node `degraded`, not
// dead.
//
// Threads:  any, except make() and start(). The listener is called on the main loop.
// Lifetime: the listener and the main loop outlive it. Call stop() first; otherwise the destructor does.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/log/log.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "base/threads/published.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/gossip_counters.hpp"
#include "gossip/action.hpp"
#include "gossip/config.hpp"
#include "net/loop/blocking_pool.hpp"
#include "net/sockets/udp_socket.hpp"

namespace p2p {

class GossipListener {
 public:
  /// The view has changed. `events`: what has happened since the last view, in order; may be empty.
  virtual void on_cluster_changed(const ClusterViewPtr& view,
                                  const std::vector<gossip::MemberEvent>& events) = 0;
  /// Another node with this node's id runs at `other`, and this node has to stop.
  virtual void on_id_conflict(const Endpoint& other) = 0;
  /// leave() is complete: enough other nodes have been informed.
  virtual void on_left() = 0;

 protected:
  ~GossipListener() = default;
};

struct GossipSettings {
  std::string node_id;
  Endpoint listen;                         ///< the node's address; UDP uses the same port
  Endpoint advertise;                      ///< the address at which others reach it
  gossip::Tags tags;                       ///< at most 512 bytes when encoded
  std::vector<Secret> keys;                ///< at least one; the first encrypts
  std::vector<std::string> seeds;          ///< host:port
  std::vector<std::string> saved_members;  ///< members known before the last stop, host:port
  gossip::SerfConfig config;
  /// A socket already bound to `listen`; null: make() binds one.
  std::unique_ptr<UdpSocket> udp;
  /// Saves the addresses of living members for the next start; called at most once a minute, on a pool
  /// thread, so it may block.
  std::function<void(const std::vector<std::string>&)> save_members;
  /// Saves the keys after another member has changed them, the first encrypts. Called on pool threads, one
  /// call at a time. False: that failed, and it is called again. Without it, changed keys are lost at the next start.
  std::function<bool(const std::vector<Secret>&)> save_keys;
  /// Whether other members may change the keys with queries (`serf keys`).
  bool accepts_key_queries = true;
};

class GossipDriver {
 public:
  /// Binds the UDP port. `conflict` when it is in use; invalid_params for invalid tags or keys.
  [[nodiscard]] static Result<std::unique_ptr<GossipDriver>> make(GossipSettings settings, Executor& main,
                                                                  GossipListener& listener,
                                                                  const Clock& clock, Random& random,
                                                                  BlockingPool& pool, Log& log);
  GossipDriver(const GossipDriver&) = delete;
  GossipDriver& operator=(const GossipDriver&) = delete;
  ~GossipDriver();

  /// Starts the gossip thread.
  void start();
  /// Ends the thread. Other nodes will consider this one dead unless it has left.
  void stop();

  /// The newest view; never null.
  [[nodiscard]] ClusterViewPtr view() const { return view_.get(); }
  [[nodiscard]] const GossipCounters& counters() const noexcept { return counters_; }

  /// Accepts a connection whose first byte belongs to the gossip protocol; `read`: the bytes already
  /// received.
  void accept_stream(UniqueFd socket, const Endpoint& from, std::string read);
  /// Sets the tags, except those of the driver itself (`deg`, `drain`). too_large when they do not
  /// fit.
  [[nodiscard]] Result<void> set_tags(gossip::Tags tags);
  void set_draining(bool draining);
  /// Announces another address of this node.
  void set_advertised(const Endpoint& at);
  /// Replaces the keys; the first encrypts. They are not passed to `save_keys`.
  void set_keys(std::vector<Secret> keys);
  /// Sets the tag `deg`, sent a second after the last change of tags at the earliest; empty: healthy.
  void set_degraded_reasons(std::string reasons);
  /// For a node that the others cannot reach: stops telling them that it is alive, so that they declare it dead once
  /// instead of again and again. That ends when one of them connects to it, or its address changes.
  void withdraw();
  /// Tries once to join the node at this address, also when this one has joined others.
  void join(const Endpoint& at);
  /// Probes a node soon, since a connection to it broke.
  void probe_soon(std::string node);
  /// Makes all nodes forget a dead member. node_not_found; conflict when it is alive. `done` runs on the main
  /// loop.
  void forget_node(std::string node, std::move_only_function<void(Result<void>)> done);
  /// Sends an event to all nodes, which receive it once or not at all.
  void user_event(std::string name, std::string payload);
  /// Leaves the cluster; ends with GossipListener::on_left.
  void leave();
  [[nodiscard]] bool has_started() const noexcept { return started_.load(std::memory_order_acquire); }
  /// Whether leave() is complete, even if the main loop has not been notified yet.
  [[nodiscard]] bool has_left() const noexcept { return left_.load(std::memory_order_acquire); }

 private:
  class Impl;
  GossipDriver() = default;

  Published<ClusterView> view_;
  GossipCounters counters_;
  std::atomic<bool> started_{false};
  std::atomic<bool> left_{false};
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
