// Opens a byte channel to a node, through the node that a client is connected to.
//
//   const Result<ChannelAccess> access = client.channel_access("web-1");
//   Result<Channel> channel = open_channel(*access, {.node = "web-1", .kind = "shell", .user = "root"});
//
// Threads: any; it blocks. Threads may share a ChannelAccess.
#pragma once

#include <functional>
#include <string>

#include "channel/channel.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {

/// From P2PClient::channel_access.
struct ChannelAccess {
  ServerAddress server;
  std::string address;  ///< as the user knows it
  std::string token;
  const Clock* clock = nullptr;
  /// Gets a new token from the same node, on the calling thread. Null if the user has given the token.
  std::function<Result<std::string>()> fetch_token{};
};

struct ChannelAddress {
  std::string node, kind;
  std::string user{};              ///< empty: the node's own
  Value params = Value::object();  ///< small, because it is sent in the URL; recorded in the audit log
  /// Sent with the request, which saves a round trip; at most `max_first_frames`. They may take effect although opening fails
  /// with node_unreachable or timeout.
  std::string first_frames{};
  bool keeps_connection = false;  ///< asks for a connection that Channel::release can return
  int interrupt =
      -1;  ///< opening, and then the channel, fail with `cancelled` when this descriptor is readable
};

/// Gives the node's error when it refuses, and node_unreachable or timeout when there is no response within 30 s.
/// A refused token is replaced once, because it may have expired, or its key been dropped, since `access` was made.
/// `kept`: an idle connection to the node of `access`, which saves two round trips.
[[nodiscard]] Result<Channel> open_channel(const ChannelAccess& access, const ChannelAddress& to,
                                           StreamSocket kept = {});

}  // namespace p2p
