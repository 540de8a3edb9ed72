// Reconnection: opens a channel on a thread of its own, and retries until it succeeds or is refused, so that the caller
// can still read keys and signals.
//
// Threads:  nothing else may use the session while it exists.
// Lifetime: destroying it before it is done cancels the client for good.
#pragma once

#include <memory>

#include "cli/connection/node_session.hpp"
#include "client/open_channel.hpp"

namespace p2p {

class Reconnection {
 public:
  Reconnection(NodeSession& session, ChannelAddress to);
  Reconnection(const Reconnection&) = delete;
  Reconnection& operator=(const Reconnection&) = delete;
  ~Reconnection();

  /// Becomes readable when it is done.
  [[nodiscard]] int fd() const;
  /// Once, when it is done.
  [[nodiscard]] Result<Channel> take();

 private:
  struct Shared;
  P2PClient& client_;
  Loop& loop_;                      // the client cannot be asked for it while it fails over
  std::shared_ptr<Shared> shared_;  // null after `take`
};

}  // namespace p2p
