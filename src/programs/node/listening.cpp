#include "node/listening.hpp"

#include <poll.h>

#include "net/addresses/port_holder.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds killed_node_wait{2};
constexpr std::uint16_t coordinator_port = 8001, first_worker_port = 8002, last_worker_port = 8101;
constexpr int tries_of_any = 20;  // to find a port that is free for both TCP and UDP

bool is_taken(const Result<BoundPort>& bound) { return !bound && bound.error().code() == Errc::conflict; }

/// Adds to the error which process uses the port.
Error add_port_owner(Error conflict, const Endpoint& endpoint) {
  if (conflict.code() != Errc::conflict) return conflict;
  const auto holder = port_holder(endpoint);
  if (!holder) return conflict;  // it has released the port meanwhile
  const std::string port = std::to_string(endpoint.port);
  return Error(Errc::conflict, "port " + port + " is in use: " + holder->sentence(),
               Value{{"hint", "stop that process, or choose another port with --port; 0 uses any free one"}});
}

/// UDP first: when that fails, the TCP port is not bound yet; a listening server cannot release its port.
Result<BoundPort> listen_once(HttpServer& server, Endpoint address) {
  auto udp = UdpSocket::bind(address);
  if (!udp) return fail(std::move(udp.error()));
  address.port = (*udp)->local().port;
  Result<Endpoint> at = server.listen(address);
  if (!at) return fail(std::move(at.error()));
  return BoundPort{*at, *std::move(udp)};
}

Result<BoundPort> listen_on_any_port(HttpServer& server, const Endpoint& address) {
  Result<BoundPort> bound = listen_once(server, address);
  for (int i = 1; i < tries_of_any && is_taken(bound); ++i) bound = listen_once(server, address);
  return bound;
}

/// A child process that a killed node was just starting may hold the port for a moment. Blocking is fine
/// here, since nothing else runs yet.
Result<BoundPort> listen_with_retry(HttpServer& server, const Endpoint& address, const Clock& clock,
                                    Log& log) {
  Result<BoundPort> bound = listen_once(server, address);
  if (!is_taken(bound)) return bound;
  log.warn("Main", "port {} is in use; retrying for {} s in case a stopped node is about to release it",
           address.port, killed_node_wait.count());
  const Instant until = clock.now() + killed_node_wait;
  while (is_taken(bound) && clock.now() < until) {
    (void)::poll(nullptr, 0, 50);
    bound = listen_once(server, address);
  }
  if (!bound) return fail(add_port_owner(std::move(bound.error()), address));
  return bound;
}

}  // namespace

Result<BoundPort> listen_on(HttpServer& server, const Config& config, const Clock& clock, Log& log) {
  const Result<Endpoint> address = Endpoint::parse(config.address, config.port.value_or(coordinator_port));
  if (!address) return fail(address.error());
  if (address->port == 0) return listen_on_any_port(server, *address);
  if (config.port || config.role == "coordinator") return listen_with_retry(server, *address, clock, log);
  Endpoint next = *address;
  // On loopback the coordinator of the same machine has the first port.
  for (next.port = address->is_loopback() && !config.dials_out() ? first_worker_port : coordinator_port;
       next.port < last_worker_port; ++next.port)
    if (Result<BoundPort> bound = listen_once(server, next); !is_taken(bound)) return bound;
  return listen_once(server, next);
}

}  // namespace p2p
