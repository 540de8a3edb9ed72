// EtcdTransport: carries the connections between the etcd members over the nodes' own port, with their mutual TLS. It does not
// depend on gossip. Each connection is relayed on a thread of its own, so a busy main loop causes no election.
//
// Threads: the main loop. Lifetime: the arguments outlive it. Destroying it closes all connections.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "channel/channel_host.hpp"
#include "etcd/etcd_folder.hpp"
#include "fleet/peers.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

/// The address at which only this coordinator is accepted; none when it is not known.
using CoordinatorAddressOf = std::function<std::optional<ServerAddress>(const std::string& node)>;

class EtcdTransport {
 public:
  static constexpr PeerRoute route{
      .verb = "POST", .pattern = "/peer/store", .scope = "admin:access", .accepts_returning = true};
  /// With one member, in each direction. etcd needs about six.
  static constexpr std::size_t max_connections = 32;

  EtcdTransport(Loop& loop, ChannelHost& channels, const EtcdFolder& folder, std::string group,
                CoordinatorAddressOf address_of)
      : loop_(loop),
        channels_(channels),
        folder_(folder),
        group_(std::move(group)),
        address_of_(std::move(address_of)) {}

  /// Listens for these other members, and cuts off all others. After an error, call it again.
  [[nodiscard]] Result<void> set_members(const std::vector<std::string>& nodes);
  /// For `route`.
  void accept(const PeerCall& call, std::move_only_function<void(Result<RawConnectionHandler>)> reply);
  /// Whether that member's etcd has answered this one recently. An open connection is no proof: etcd keeps it to a machine
  /// that is frozen or unplugged.
  [[nodiscard]] bool reaches(const std::string& node) const;

 private:
  using Relays = std::map<std::uint64_t, ChannelHost::Relay>;
  struct Link {
    UniqueFd listener;
    std::optional<FdWatch> watch;
    std::atomic<Instant> heard_at{};  ///< written by the threads of `outgoing`, so it is declared first
    Relays outgoing, incoming;
    std::size_t connecting = 0;
    Instant connect_at{};  ///< zero unless the last attempt has failed
  };

  void connect(const std::string& node, const std::shared_ptr<Link>& link);
  void relay(Relays& relays, UniqueFd local, SpliceEnd remote);

  Loop& loop_;
  ChannelHost& channels_;
  const EtcdFolder& folder_;
  const std::string group_;
  const CoordinatorAddressOf address_of_;
  std::map<std::string, std::shared_ptr<Link>> links_;  // callbacks hold them weakly
  std::uint64_t last_relay_ = 0;
};

}  // namespace p2p
