// Connects to a Unix socket from an event loop, which must not wait for another process. Threads: any.
#pragma once

#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

/// Like connect_unix, but not blocking: it fails at once when the listener's backlog is full, as it may be when the
/// listening process is stopped.
[[nodiscard]] Result<UniqueFd> try_connect_unix(const std::string& path);

}  // namespace p2p
