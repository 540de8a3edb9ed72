// PieceLinks: the connections on which nodes pass the files of a copy to each other. At each end a task reads or writes
// the files, and the node relays the bytes.
//
// Threads: the main loop. Lifetime: destroying it closes them all.
#pragma once

#include <map>
#include <memory>

#include "channel/channel_host.hpp"
#include "feature/feature.hpp"
#include "files/piece_ticket.hpp"

namespace p2p {

/// Any node may send it, but only a ticket opens it.
inline constexpr PeerRoute pieces_route{
    .verb = "POST", .pattern = "/peer/pieces", .timeout = std::chrono::seconds(10)};

class PieceLinks {
 public:
  explicit PieceLinks(NodeContext& node) : node_(node), gate_(node.peers.self()) {}

  /// On the receiver. `done` gets a socket that leads to the source's task.
  void connect(const std::string& source, const Value& ticket, SocketDone done);
  /// On the source: the handler of `pieces_route`.
  void accept(const PeerCall& call, std::move_only_function<void(Result<RawConnectionHandler>)> reply);
  void close_all() { links_.clear(); }

 private:
  using Number = std::uint64_t;
  struct Link {
    ChannelHost::Relay relay{};
    Revocations::Watch revocation{}, removal{};
  };
  /// Writes the closing audit record when it is destroyed.
  struct Serving;

  void close_at_removal(Number number, const std::string& machine);
  void start_serving(const PieceTicket& ticket, std::shared_ptr<Serving> serving,
                     std::move_only_function<void(Result<RawConnectionHandler>)> reply);

  NodeContext& node_;
  TicketGate gate_;
  std::map<Number, Link> links_;
  Number last_ = 0;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
