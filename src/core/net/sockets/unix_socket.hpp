// Unix sockets: listens on a path, connects to one, and says which process is at the other end. A path may have
// any length: the kernel takes 107 bytes, so a longer one is reached through its open folder.
//
// Threads: any.
#pragma once

#include <string>

#include <sys/types.h>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

/// The process at the client's end of a Unix socket, as the kernel knows it.
struct LocalPeer {
  uid_t uid = static_cast<uid_t>(-1);  ///< -1: not known
  pid_t pid = 0;                       ///< 0: not known, for example in another container
};
[[nodiscard]] LocalPeer local_peer(const UniqueFd& connection);

/// A listening socket, non-blocking and closed on exec. Its file has mode 0600 and replaces the one that a killed
/// process has left; whoever listens removes it.
[[nodiscard]] Result<UniqueFd> listen_on_path(const std::string& path, int backlog);

/// The client's end, which is blocking.
[[nodiscard]] Result<UniqueFd> connect_unix(const std::string& path);

}  // namespace p2p
