// Reads, writes, syncs and locks an open file. System calls are repeated when a signal interrupts them, and
// errors name the file.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// unavailable: "<path>: <what> failed: <reason>". Reads errno. For a full disk and an exhausted quota the reason begins
/// with "disk full (No space left on device)", and has the detail `reason: "disk_full"`.
[[nodiscard]] std::unexpected<Error> system_failure(std::string_view path, std::string_view what);

/// Writes all of `bytes`. After a failure part of them may have been written.
[[nodiscard]] Result<void> write_all(int fd, std::string_view bytes, std::string_view path);
/// Up to `max_bytes` bytes from `offset`, fewer at the end of the file.
[[nodiscard]] Result<std::string> read_at(int fd, std::uint64_t offset, std::size_t max_bytes,
                                          std::string_view path);
[[nodiscard]] Result<void> sync_file(int fd, std::string_view path);

enum class LockKind { exclusive, shared };

/// Locks the file (flock). False, with errno: EWOULDBLOCK or EINTR when another process holds the
/// lock for longer than `timeout`. That may also be a child process between fork and exec, which still holds
/// its parent's descriptors.
[[nodiscard]] bool lock_file(int fd, std::chrono::milliseconds timeout, LockKind kind = LockKind::exclusive);

}  // namespace p2p
