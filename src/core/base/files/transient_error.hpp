// Tells errors that pass by themselves, such as a full disk, from those that somebody must correct. What failed for one
// of them is worth another try.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Whether a message of this program, a compiler, pip or Python names such a cause: no room on a disk, a disk that is
/// read-only or does not respond, no memory, descriptors or processes left, no network.
[[nodiscard]] bool names_transient_error(std::string_view message);

/// Whether a disk had no room for this user: the error has the detail `reason: "disk_full"`.
[[nodiscard]] bool is_full_disk(const Error& error);

/// "No space left on device" when the disk of this folder has less than `needed` bytes, "Read-only file system" when it
/// is that; else empty. For programs whose own message did not fit on the disk either.
[[nodiscard]] std::string disk_error(const std::string& folder, std::uint64_t needed);

}  // namespace p2p
