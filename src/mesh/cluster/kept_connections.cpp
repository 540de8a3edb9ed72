#include "cluster/kept_connections.hpp"

#include <algorithm>
#include <utility>

#include <sys/resource.h>

#include "base/processes/process_limits.hpp"

namespace p2p {

void KeptConnections::keep(const std::string& node, std::string instance, const ServerAddress& server,
                           StreamSocket socket) {
  // A connection through a hub would hold the hub's memory.
  if (!socket.is_tls() || server.dial) return;
  constexpr std::uint64_t share_of_descriptors = 8;  // an eighth
  const std::uint64_t most =
      std::min<std::uint64_t>(max_connections, process_limit(RLIMIT_NOFILE) / share_of_descriptors);
  if (connections_.contains(node) || connections_.size() >= most) return;
  const Executor::TimerId timer =
      loop_.post_at(loop_.clock().now() + idle_limit, [this, node] { connections_.erase(node); });
  connections_.emplace(
      node, Connection{std::move(socket), std::move(instance), server.endpoint, server.tls, timer});
}

StreamSocket KeptConnections::take(const std::string& node, std::string_view instance,
                                   const ServerAddress& server) {
  auto found = connections_.extract(node);
  if (!found) return {};
  Connection& kept = found.mapped();
  loop_.cancel(kept.timer);
  const TlsPeer& certificate = *kept.socket.tls_peer();
  const bool is_same =
      kept.instance == instance && kept.endpoint == server.endpoint && kept.tls == server.tls && !server.dial;
  const bool is_accepted = loop_.clock().wall() < certificate.valid_until &&
                           (!server.check_server || server.check_server(certificate));
  return is_same && is_accepted && !kept.socket.is_readable() ? std::move(kept.socket) : StreamSocket();
}

void KeptConnections::clear() {
  for (const auto& [node, kept] : connections_) loop_.cancel(kept.timer);
  connections_.clear();
}

}  // namespace p2p
