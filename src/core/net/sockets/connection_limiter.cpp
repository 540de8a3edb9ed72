#include "net/sockets/connection_limiter.hpp"

namespace p2p {

void ConnectionLimiter::add(const Endpoint& client) {
  const std::lock_guard lock(mutex_);
  ++connections_;
  if (!client.is_loopback()) ++by_ip_[client.address];
}

void ConnectionLimiter::remove(const Endpoint& client) {
  const std::lock_guard lock(mutex_);
  --connections_;
  if (client.is_loopback()) return;
  const auto found = by_ip_.find(client.address);
  if (found != by_ip_.end() && --found->second == 0) by_ip_.erase(found);
}

std::size_t ConnectionLimiter::connections() const {
  const std::lock_guard lock(mutex_);
  return connections_;
}

std::string_view ConnectionLimiter::limit_reached(const Endpoint& client, const HttpLimits& limits) const {
  const std::lock_guard lock(mutex_);
  if (connections_ >= limits.connections)
    return "too many connections to this node (http.max_connections); try again in a few seconds";
  if (client.is_loopback()) return {};
  const auto found = by_ip_.find(client.address);
  if (found == by_ip_.end() || found->second < limits.connections_per_ip) return {};
  return "too many connections from your address (http.per_ip); close some, then try again";
}

}  // namespace p2p
