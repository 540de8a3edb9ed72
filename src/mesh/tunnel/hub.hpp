// Hub: accepts the tunnels of other nodes, tells each of them who is connected, and joins their streams. The streams carry
// TLS from node to node, so the hub can neither read nor forge what passes.
//
// Any other TLS connection to its port is a *guest*. It is passed to a coordinator as it is, which decides what a guest may do.
//
//   hub.cpp          tunnels, guests and streams
//   hub_members.cpp  who holds a name, and the announcements
//
// Threads: the loop's. Its owner calls `tick` once a second.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "net/tls/tls_port.hpp"
#include "tunnel/member_feed.hpp"
#include "tunnel/switchboard.hpp"
#include "tunnel/tunnel_plan.hpp"

namespace p2p {

class Hub {
 public:
  /// Every node gets the rows of all others, so the traffic grows with the square of this.
  static constexpr std::size_t max_dial_out_nodes = 10'000;
  static constexpr std::size_t max_tunnels_per_certificate = 4;
  static constexpr std::size_t events_per_second = 32;  ///< of one tunnel
  /// From a worker to one other node, whose tunnel it could otherwise fill.
  static constexpr std::size_t max_streams_per_pair = 128;
  /// One address gets half of the rate.
  static constexpr std::size_t max_guests = 512, max_guests_per_address = 128, guests_per_second = 100;
  /// For the first message of a tunnel; for a guest of a hub that admits no users; for a tunnel whose name another one claims.
  static constexpr std::chrono::seconds hello_time{10}, guest_time{30}, challenge_time{3};

  /// After `hub rm`, open tunnels stay for so long: they carry the news of the removal, and the calls that are running.
  static constexpr std::chrono::seconds retirement_time{5};

  Hub(Loop& loop, Log& log, std::shared_ptr<TunnelResources> resources)
      : loop_(loop), log_(log), resources_(std::move(resources)), switchboard_(loop) {}
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;
  /// Says goodbye on all tunnels.
  ~Hub();

  /// Begins to listen, or applies changes. The tunnels of removed nodes are closed.
  void configure(HubSettings settings, TunnelTrust trust);
  /// Accepts no new tunnels until the next `configure`.
  void retire();
  [[nodiscard]] bool is_retiring() const noexcept { return retires_at_ != Instant::max(); }
  [[nodiscard]] bool has_retired() const { return loop_.clock().now() >= retires_at_; }
  void gossip_changed(ClusterViewPtr view, const std::vector<TunnelEvent>& events);
  void tick();
  [[nodiscard]] HubStatus status() const;

 private:
  using Number = std::uint64_t;
  struct Client {
    enum class State : std::uint8_t {
      greeting,
      claiming,  ///< waits until the earlier tunnel of its name has responded or closed
      renewing,  ///< its certificate is not valid now, so it is a guest that gets announcements
      attached,
      closed
    };
    Number number = 0;
    CertificateIdentity identity;
    TlsPeer certificate;
    Endpoint origin;
    TunnelPtr tunnel{};
    State state = State::greeting;
    Instant since{};
    ClusterMember row{};
    std::uint64_t version = 0;   ///< of its feed
    std::size_t new_events = 0;  ///< in this second
  };
  struct Goodbye {
    ClusterMember row;
    Instant until;
  };

  void listen();
  void on_tunnel(StreamSocket socket, const Endpoint& origin);
  void on_guest(UniqueFd socket, const Endpoint& origin);
  void on_stream(Client& client, const StreamPtr& stream, std::string_view path);
  void open_stream(const Client& client, const StreamPtr& stream, std::string_view target);
  void on_message(Client& client, const Value& message);
  void refuse(Client& client, std::string_view code, const std::string& reason, const Value& detail = {});
  void drop(Client& client, const std::string& why);
  [[nodiscard]] const Client* attached(std::string_view id) const;
  [[nodiscard]] const Client* coordinator() const;

  void on_row(Client& client, const Value& row);
  void settle_claim(Client& client);
  void add_event(const TunnelEvent& event, bool is_from_gossip);
  void announce(const std::string& id);
  void publish_soon();
  void publish();

  Loop& loop_;
  Log& log_;
  const std::shared_ptr<TunnelResources> resources_;
  HubSettings settings_;
  TunnelTrust trust_;
  Switchboard switchboard_;
  std::unique_ptr<TlsPort> port_;
  std::string listen_error_;
  std::map<Number, Client> clients_;
  std::map<std::string, Number, std::less<>> names_;  // of the attached ones
  std::multiset<std::string> serials_;                // of all clients
  std::map<std::string, Goodbye> goodbyes_;
  ClusterViewPtr gossip_ = std::make_shared<const ClusterView>();
  MemberFeed dial_out_feed_, whole_feed_;  // for members of gossip, and for nodes that dial out
  Executor::TimerId publish_timer_ = 0;
  Instant published_at_{}, retires_at_ = Instant::max();
  bool has_unsent_changes_ = false, has_unsent_snapshots_ = false;  // of `whole_feed_`
  Number last_ = 0;
  std::vector<std::string> new_guests_;  // the addresses of those admitted in this second
  std::size_t lost_events_ = 0;          // in this second
  std::uint64_t refusals_ = 0, reported_overflows_ = 0;
};

}  // namespace p2p
