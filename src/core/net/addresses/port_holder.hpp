// port_holder: which process on this machine uses a port, for the error message when it is already in use.
// Read from /proc/net/tcp, /proc/net/udp and /proc/PID/fd. A process that protects its memory, as a node
// does, shows its descriptors to root only; then all such processes of the socket's user are named as likely.
//
// Threads: any. Reads all of /proc: takes milliseconds, longer with thousands of processes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/endpoint.hpp"

namespace p2p {

struct PortHolder {
  struct Process {
    pid_t pid = 0;
    std::string name;  ///< "nginx": the first word of its command line without its path
  };
  Endpoint at;                     ///< its address: the requested one, or all addresses (0.0.0.0)
  uid_t uid = 0;                   ///< the socket's user
  std::vector<Process> processes;  ///< that have it open; empty: not visible to this user
  bool udp_only = false;           ///< it uses the UDP port only
  bool certain = false;            ///< false: `processes` are only likely

  /// "nginx (pid 812)", "probably p2p_admin (pid 17)", "a process of user 33".
  [[nodiscard]] std::string text() const;
  /// "nginx (pid 812) listens on 127.0.0.1:8001", "... uses UDP 127.0.0.1:8001".
  [[nodiscard]] std::string sentence() const;
};

/// The process that listens on `wanted`, else the one that uses it for UDP; nullopt when there is none.
[[nodiscard]] std::optional<PortHolder> port_holder(const Endpoint& endpoint);

/// Where these processes accept TCP connections.
[[nodiscard]] std::vector<Endpoint> listening_addresses(const std::vector<pid_t>& pids);
/// Where they receive UDP datagrams from anyone.
[[nodiscard]] std::vector<Endpoint> udp_addresses(const std::vector<pid_t>& pids);

/// A process that has a connection to the port `node` on loopback, and itself listens on an address for which
/// `is_public` holds, as a reverse proxy does. Sees only connections that are open now.
[[nodiscard]] std::optional<PortHolder> public_client_of(
    const Endpoint& node, const std::function<bool(const Endpoint&)>& is_public = [](const Endpoint& at) {
      return !at.is_loopback();
    });

/// What a proxy of the node's own user can do: its requests get administrators' tokens (auth/local_trust.hpp).
[[nodiscard]] std::string proxy_warning(const PortHolder& proxy);

}  // namespace p2p
