// ChannelWatch: breaks channels about 30 s after their connection was lost or their node has hung. A slow link and a
// reader that pauses are no loss. A command has one watch, so that its busy channels vouch for the idle ones.
//
//   Result<void> done = watch.during(access, channel, [&] { return forward_bytes(channel, streams); });
//
// Threads: any; it has one of its own. Lifetime: it must outlive all calls of `during`.
// Limits:  channels on a Unix socket are not watched.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <thread>

#include "client/open_channel.hpp"
#include "net/http_client/http_fetch.hpp"

namespace p2p {

class ChannelWatch {
 public:
  explicit ChannelWatch(const Clock& clock);
  ChannelWatch(const ChannelWatch&) = delete;
  ChannelWatch& operator=(const ChannelWatch&) = delete;
  ~ChannelWatch();

  /// Gives the result of `use`, or node_unreachable if that has failed because the watch broke the channel.
  [[nodiscard]] Result<void> during(const ChannelAccess& access, const Channel& channel,
                                    const std::function<Result<void>()>& use);

 private:
  struct Watched {
    const ChannelAccess* access = nullptr;
    int socket = -1;
    bool is_lost = false;
  };
  struct Node {
    std::list<Watched> channels;
    Instant heard_at{};
    std::optional<HttpFetch> probe;
    std::optional<bool> is_alive;  // the result of the probe
  };
  void check_all();
  void check(Node& node);

  Loop loop_;
  std::mutex mutex_;
  std::map<std::string, Node> nodes_;  // by address
  std::jthread thread_;
};

}  // namespace p2p
