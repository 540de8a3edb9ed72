#include "cli/connection/channel_watch.hpp"

#include "channel/tcp_state.hpp"
#include "client/liveness_probe.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds channel_check_interval{500};

}  // namespace

ChannelWatch::ChannelWatch(const Clock& clock) : loop_(clock, nullptr) {
  loop_.post([this] { check_all(); });
  thread_ = std::jthread([this] { loop_.run(); });
}

ChannelWatch::~ChannelWatch() {
  loop_.post([this] {
    const std::scoped_lock lock(mutex_);
    for (auto& [address, node] : nodes_)
      if (node.probe) node.probe->cancel();
    loop_.stop();
  });
  thread_.join();
}

Result<void> ChannelWatch::during(const ChannelAccess& access, const Channel& channel,
                                  const std::function<Result<void>()>& use) {
  if (!read_tcp_state(channel.fd())) return use();
  std::unique_lock lock(mutex_);
  std::list<Watched>& channels = nodes_[access.address].channels;
  const auto watched = channels.insert(channels.end(), Watched{&access, channel.fd()});
  lock.unlock();
  Result<void> result = use();
  lock.lock();
  const bool is_lost = watched->is_lost;
  channels.erase(watched);
  if (result || !is_lost) return result;
  return fail(Errc::node_unreachable, "the connection was lost: " + access.address +
                                          " no longer responds; check the node and the network");
}

void ChannelWatch::check_all() {
  const std::scoped_lock lock(mutex_);
  for (auto& [address, node] : nodes_) check(node);
  loop_.post_at(loop_.clock().now() + channel_check_interval, [this] { check_all(); });
}

void ChannelWatch::check(Node& node) {
  const Instant now = loop_.clock().now();
  for (Watched& channel : node.channels)
    if (const std::optional<TcpState> state = read_tcp_state(channel.socket)) {
      node.heard_at = std::max<Instant>(node.heard_at, now - state->since_progress());
      channel.is_lost |= state->is_lost();
    }
  const std::optional<bool> is_alive = std::exchange(node.is_alive, std::nullopt);
  if (is_alive.has_value()) node.probe.reset();
  if (is_alive == true) node.heard_at = now;
  const bool is_silent = now - node.heard_at >= silence_before_probe;
  for (Watched& channel : node.channels) {
    channel.is_lost |= is_silent && is_alive == false;
    if (channel.is_lost) abandon_connection(channel.socket);
  }
  if (is_silent && !node.probe && !node.channels.empty())
    node.probe = probe_liveness(loop_, node.channels.back().access->server,
                                [&node](bool result) { node.is_alive = result; });
}

}  // namespace p2p
