// Errors of writes, with a full disk as a case of its own: it does not pass by itself, so a rollout reports it at once.
#pragma once

#include <cerrno>
#include <string>
#include <string_view>
#include <system_error>

#include "base/result.hpp"
#include "state/file_io.hpp"

namespace p2p {

[[nodiscard]] inline bool is_out_of_space(int error) noexcept { return error == ENOSPC || error == EDQUOT; }

/// As system_failure, but "<path>: disk full (No space left on device)" for a full disk. Reads errno.
[[nodiscard]] inline std::unexpected<Error> write_failure(std::string_view path, std::string_view what) {
  const int error = errno;
  if (!is_out_of_space(error)) return system_failure(path, what);
  return fail(Errc::unavailable,
              std::string(path) + ": disk full (" + std::generic_category().message(error) + ')',
              Value{{"reason", "disk_full"}});
}

/// Wraps a call of write_all or sync_file, whose errno it reads.
[[nodiscard]] inline Result<void> check_write(Result<void> done, std::string_view path) {
  if (!done && is_out_of_space(errno)) return write_failure(path, "write");
  return done;
}

[[nodiscard]] inline bool is_disk_full(const Error& error) {
  return error.detail()["reason"] == Value("disk_full");
}

}  // namespace p2p
