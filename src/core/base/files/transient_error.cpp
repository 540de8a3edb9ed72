#include "base/files/transient_error.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include <sys/statvfs.h>

namespace p2p {

bool names_transient_error(std::string_view message) {
  constexpr std::array causes = std::to_array<std::string_view>({
      "No space left on device",
      "Read-only file system",
      "Disk quota exceeded",
      "Input/output error",
      "Stale file handle",
      "oo many open files",
      "Cannot allocate memory",
      "Resource temporarily unavailable",
      "killed by signal 9",
      "unable to execute command: Killed",  // the kernel ended it, for want of memory
      "the package index cannot be reached",
      "the proxy cannot be reached",  // pip_error
      "the launcher is not running",
  });
  return std::ranges::any_of(causes, [&](std::string_view cause) { return message.contains(cause); });
}

bool is_full_disk(const Error& error) { return error.detail()["reason"] == Value("disk_full"); }

std::string disk_error(const std::string& folder, std::uint64_t needed) {
  struct statvfs disk{};
  if (::statvfs(folder.c_str(), &disk) != 0) return {};
  if ((disk.f_flag & ST_RDONLY) != 0) return std::generic_category().message(EROFS);
  return disk.f_bavail * disk.f_frsize < needed ? std::generic_category().message(ENOSPC) : std::string();
}

}  // namespace p2p
