// Tunnels: this node's connections through hubs (docs/protocol/tunnels.md). A node that dials out has them instead of gossip.
// A member of gossip has them as soon as the cluster has a hub, to reach the nodes that dial out.
//
// They have a thread of their own, so that a service that blocks the main loop neither silences this node nor stops its hub.
//
// Threads:  the main loop, unless stated otherwise.
// Lifetime: the constructor's arguments outlive it. Call `stop` before the main loop is destroyed.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "net/sockets/connect.hpp"
#include "tunnel/tunnel_loop.hpp"

namespace p2p {

class Tunnels {
 public:
  /// `self`: this node's id, address and tags. With the tag `dial_out_tag` it is announced through the hubs.
  Tunnels(Executor& main, Log& log, Random& random, ClusterMember self, ProxyRules proxy,
          TunnelListener listener);
  Tunnels(const Tunnels&) = delete;
  Tunnels& operator=(const Tunnels&) = delete;
  ~Tunnels();

  /// Nothing is dialled before this.
  void start();
  void use_plan(TunnelPlan plan);
  /// For this node's hub, which passes both on.
  void gossip_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events);
  /// If this node or `member` dials out, lets connections to `address` go through a hub.
  void route(const ClusterMember& member, ServerAddress& address);
  /// Pings the hubs, because a connection through one of them was lost.
  void probe();
  /// `done` runs on the main loop when the hubs know. On a node that dials out: any thread.
  void leave(Job done);
  void stop();

  // On a node that dials out; any thread.

  void set_tags(gossip::Tags tags);
  void set_address(const Endpoint& address);
  void set_draining(bool draining);
  void set_degraded_reasons(std::string reasons);
  void send_event(TunnelEvent event);
  [[nodiscard]] bool has_left() const noexcept { return outputs_.has_left; }

  /// The members that the hubs list, and on a node that dials out the node itself. Any thread.
  [[nodiscard]] ClusterViewPtr view() const { return outputs_.view.get(); }
  /// At most a second old. Any thread.
  [[nodiscard]] std::shared_ptr<const TunnelStatus> status() const { return outputs_.status.get(); }
  /// `done` gets the status after all earlier calls have taken effect; it may run inside this call.
  void current_status(std::move_only_function<void(const TunnelStatus&)> done);

 private:
  struct Thread;
  struct OwnRow {
    gossip::Tags tags;
    Endpoint address;
    std::string degraded_reasons{};
    bool is_draining = false;
  };

  void make_thread();
  void post(std::move_only_function<void(TunnelLoop&)> job);
  void change_row(const std::function<void(OwnRow&)>& change);

  Log& log_;
  Random& random_;
  const ClusterMember self_;
  const ProxyRules proxy_;
  TunnelLoop::Outputs outputs_;
  std::mutex row_mutex_;
  OwnRow row_;
  ClusterViewPtr gossip_ = std::make_shared<const ClusterView>();
  bool is_started_ = false, is_hub_ = false;
  std::unique_ptr<Thread> thread_;  // on a member of gossip, null until the cluster has a hub
};

}  // namespace p2p
