// TunnelLoop: everything that runs on the thread of Tunnels: this node's uplinks, the members that they bring, and its hub.
//
// Threads: that thread; it publishes through `Outputs`.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "base/threads/published.hpp"
#include "net/sockets/connect.hpp"
#include "tunnel/hub.hpp"
#include "tunnel/relayed_members.hpp"
#include "tunnel/uplink.hpp"

namespace p2p {

/// The callbacks run on the main loop.
struct TunnelListener {
  std::function<void(const ClusterViewPtr&, const std::vector<gossip::MemberEvent>&)> changed;
  std::function<void(RelayedConnection)> incoming;
  /// Another running machine has this node's name, and this node has to stop.
  std::function<void(const std::string& reason)> conflict;
};

class TunnelLoop {
 public:
  struct Outputs {
    Executor& main;
    TunnelListener listener;
    Published<ClusterView> view{};
    Published<TunnelStatus> status{};
    std::atomic<bool> has_left{false};
  };

  TunnelLoop(Loop& loop, Log& log, Random& random, Outputs& outputs, ClusterMember self, ProxyRules proxy);

  void start();
  void use_plan(TunnelPlan plan);
  void set_row(const gossip::Tags& tags, const Endpoint& address);
  void gossip_changed(ClusterViewPtr view, const std::vector<TunnelEvent>& events);
  void send_event(const TunnelEvent& event);
  void dial(const ClusterMember& member, SocketKind kind, DialCallback done);
  void probe();
  /// Gives open streams a moment to end, and says goodbye. `done` is posted to the main loop.
  void leave(Job done);
  void publish_status();

 private:
  [[nodiscard]] Result<void> on_members(const std::string& hub, const Value& message);
  [[nodiscard]] bool is_connected(const std::string& hub) const;
  void choose_uplinks();
  void notice_network_change();
  void tick();
  void publish(bool is_forced = false);
  void log_events() const;
  [[nodiscard]] std::string join_status() const;
  void continue_leaving(Instant began, bool has_said_goodbye, Job done);

  Loop& loop_;
  Log& log_;
  Outputs& outputs_;
  Uplink::Parts parts_;
  RelayedMembers members_;
  std::vector<gossip::MemberEvent> events_;  // not published yet
  std::vector<HubTarget> targets_;
  std::list<Uplink> uplinks_;
  std::optional<Hub> hub_;
  ClusterViewPtr gossip_ = std::make_shared<const ClusterView>();
  Instant started_at_{};
  WallTime ticked_at_{};
  std::string own_addresses_;
  bool is_started_ = false, has_joined_ = false, is_leaving_ = false;
};

}  // namespace p2p
