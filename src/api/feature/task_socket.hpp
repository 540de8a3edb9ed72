// The socket at which a task waits for its node. Threads: any.
#pragma once

#include <filesystem>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

/// As listen_on_path. On a full disk, one of the folder's SpareFiles stands in for the socket (net/sockets/socket_stand_in.hpp), so
/// the task must accept with accept_connection, which checks the user.
[[nodiscard]] Result<UniqueFd> listen_for_task(const std::filesystem::path& path, int backlog);

}  // namespace p2p
