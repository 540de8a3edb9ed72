// Sends bytes together with one open file over a Unix stream socket. All calls block.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "base/files/unique_fd.hpp"

namespace p2p::root_helper {

/// `file` may be -1. False if the connection has ended.
[[nodiscard]] bool send_with_file(int connection, std::string_view bytes, int file);
/// Exactly `size` bytes, or nothing if the connection ends first. `file` is set if one came with them.
[[nodiscard]] std::optional<std::string> receive_with_file(int connection, std::size_t size, UniqueFd& file);
[[nodiscard]] std::optional<uid_t> uid_of_peer(int connection);

}  // namespace p2p::root_helper
