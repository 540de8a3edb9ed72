// Switchboard: connects a caller with a node at a hub. A hub cannot open streams, so it sends the node a ticket, the node
// opens a stream with it, and the two are joined.
//
// Threads: the loop's. Its owner calls `tick` once a second.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tunnel/tunnel.hpp"

namespace p2p {

class Switchboard {
 public:
  static constexpr std::chrono::seconds answer_time{10};
  /// A node that has left so many bytes of messages unread gets no further tickets.
  static constexpr std::size_t max_backlog = std::size_t{1} << 20U;

  /// A stream of another tunnel, or the socket of a stranger.
  struct Caller {
    StreamPtr stream{};
    UniqueFd socket{};
    Endpoint origin;
    bool is_guest = false;
    std::shared_ptr<const void> place{};  ///< from `take_place`; kept as long as the connection
    std::chrono::seconds lifetime{0};     ///< of the connection; 0: no limit
  };

  explicit Switchboard(Loop& loop) : loop_(loop) {}
  Switchboard(const Switchboard&) = delete;
  Switchboard& operator=(const Switchboard&) = delete;
  ~Switchboard();

  /// One of `limit` places under this key; null when all are taken.
  [[nodiscard]] std::shared_ptr<const void> take_place(const std::string& key, std::size_t limit);
  void connect(Caller caller, const TunnelPtr& node);
  /// `node` has opened this stream with a ticket.
  void answer(const Tunnel& node, std::string_view ticket, const StreamPtr& stream);
  /// Closes the connections of all guests.
  void end_guests();
  /// Refuses the callers that have waited too long, or for a tunnel that has closed.
  void tick();
  [[nodiscard]] std::uint64_t relayed_bytes() const noexcept { return *relayed_bytes_; }

 private:
  struct Waiting {
    Caller caller;
    TunnelPtr node;
    Instant deadline;
  };
  void refuse(const std::string& ticket, std::string_view reason);

  Loop& loop_;
  std::map<std::string, Waiting, std::less<>> waiting_;
  std::map<std::string, std::weak_ptr<const void>> places_;
  std::vector<std::weak_ptr<Multiplexer::Stream>> guests_;
  std::uint64_t tickets_ = 0;
  const std::shared_ptr<std::uint64_t> relayed_bytes_ =
      std::make_shared<std::uint64_t>();  // streams outlive this
};

}  // namespace p2p
