// A full XFS, or a disk without free inodes, has no room for a Unix socket. An empty file with allocated blocks can then stand
// in for it: listen_on_path and the functions that connect use an abstract socket, whose name follows from that file.
//
// Every user can reach an abstract socket, and take a name that is free. So both ends must check the user of the other.
//
// Threads: any.
#pragma once

#include <string>

#include "base/files/unique_fd.hpp"

namespace p2p {

[[nodiscard]] bool is_socket_stand_in(const std::string& path);

/// Not blocking. None, with errno, after a failure.
[[nodiscard]] UniqueFd listen_at_stand_in(const std::string& path, int backlog);

/// Likewise. ECONNREFUSED also when the listener is not the file's owner.
[[nodiscard]] UniqueFd connect_to_stand_in(const std::string& path);

/// Whether `listener` is such a socket, and `connection` comes neither from the user who created it nor from root.
[[nodiscard]] bool is_other_user_at_stand_in(int listener, int connection);

}  // namespace p2p
