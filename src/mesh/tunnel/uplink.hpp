// Uplink: keeps this node's tunnel to one hub open. After a failure it dials again after a random pause whose bound doubles,
// so that the nodes of a restarted hub do not all arrive at once.
//
// Threads:  the loop's. Its owner calls `tick` once a second.
// Lifetime: `parts` outlives it. A callback may not destroy it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "base/log/log.hpp"
#include "base/secrets/random.hpp"
#include "base/time/backoff.hpp"
#include "cluster/cluster_view.hpp"
#include "tunnel/tunnel.hpp"
#include "tunnel/tunnel_plan.hpp"

namespace p2p {

/// A connection that a hub has relayed to this node. TLS has yet to begin on it.
struct RelayedConnection {
  UniqueFd socket;
  Endpoint origin;  ///< as the hub says
  std::string hub;
  bool is_guest = false;
};

class Uplink {
 public:
  static constexpr Backoff<std::chrono::milliseconds> redial_bound{std::chrono::seconds(1),
                                                                   std::chrono::seconds(30)};
  /// For all addresses of a name, the proxy and TLS; and then again for the hub's first message.
  static constexpr std::chrono::seconds dial_time{20};
  /// With an expired certificate: the hub's opinion may change with its clock.
  static constexpr std::chrono::seconds renewing_time{60};

  struct Parts {
    Loop& loop;
    Log& log;
    Random& random;
    std::shared_ptr<TunnelResources> resources;
    TunnelTrust trust{};
    ProxyRules proxy{};
    ClusterMember self{};  ///< the row that the hubs get
    /// Whether another uplink leads to this hub, perhaps under another name.
    std::function<bool(const std::string& hub)> is_connected{};
    /// A message of MemberFeed. An error closes the tunnel.
    std::function<Result<void>(const std::string& hub, const Value& message)> members{};
    std::function<void(const std::string& hub)> lost{};
    std::function<void(RelayedConnection)> incoming{};
    /// Another running machine has this node's name.
    std::function<void(const std::string& reason)> conflict{};
  };

  Uplink(Parts& parts, HubTarget target) : parts_(parts), target_(std::move(target)) {
    dial_at(parts.loop.clock().now());
  }
  Uplink(const Uplink&) = delete;
  Uplink& operator=(const Uplink&) = delete;
  ~Uplink();

  [[nodiscard]] const HubTarget& target() const noexcept { return target_; }
  /// The same hub at other addresses, which are used when it dials next.
  void set_target(HubTarget target);
  /// Call it when Parts::self has changed.
  void send_row();
  /// Call it when Parts::trust has changed.
  void check_trust();
  /// The machine has woken up, or has another address: tests the tunnel, or dials at once.
  void network_changed();
  /// Closes the tunnel after saying goodbye, and does not dial again.
  void leave();
  void tick();

  /// Null unless the hub has accepted it.
  [[nodiscard]] TunnelPtr tunnel() const { return state_ == State::up ? tunnel_ : nullptr; }
  /// The hub that has responded last; empty: none.
  [[nodiscard]] const std::string& hub() const noexcept { return hub_; }
  [[nodiscard]] bool holds(const std::string& hub) const { return tunnel_ != nullptr && hub_ == hub; }
  /// Whether the hub lets this node do nothing but renew its certificate.
  [[nodiscard]] bool is_renewing() const noexcept { return is_renewing_; }
  [[nodiscard]] UplinkStatus status() const;

  Instant wanted_at{};  ///< for the owner: when its plan last had this hub

 private:
  enum class State : std::uint8_t { waiting, dialling, greeting, up, left };

  [[nodiscard]] const HostPort& address() const {
    return target_.addresses.at(address_ % target_.addresses.size());
  }
  [[nodiscard]] Result<std::string> identify(const TlsPeer& certificate) const;
  void dial_at(Instant when);
  void dial();
  void on_connected(Result<StreamSocket> socket);
  void on_message(const Value& message);
  void on_members(const Value& message);
  void answer(const Value& notice);
  void on_closed(const std::string& why);
  void on_failure(std::string step, std::string error);

  Parts& parts_;
  HubTarget target_;
  State state_ = State::waiting;
  TunnelPtr tunnel_;
  std::string hub_ = target_.id;
  TlsPeer certificate_;      // of the hub
  TlsClientPtr dialled_as_;  // this node's certificate at that time
  std::size_t address_ = 0;
  std::uint64_t failures_ = 0;
  std::int64_t removed_in_ = -1;
  Instant since_{};
  std::string failed_step_, error_;
  bool is_renewing_ = false, is_hub_stopping_ = false;
  Executor::TimerId timer_ = 0;
  std::shared_ptr<const void> attempt_;  // the result of an earlier one is ignored
};

}  // namespace p2p
