#include "base/files/file_io.hpp"

#include <algorithm>
#include <cerrno>
#include <optional>
#include <system_error>

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/files/disk_wait.hpp"
#include "base/files/unique_fd.hpp"
#include "base/processes/process_limits.hpp"

namespace p2p {
namespace {

constexpr std::string_view disk_full_text = "disk full (No space left on device)";

}  // namespace

std::unexpected<Error> system_failure(std::string_view path, std::string_view what) {
  const int number = errno;
  std::string reason = system_error_text(number);
  if (number == ENOSPC) reason = disk_full_text;
  if (number == EDQUOT) reason = std::string(disk_full_text) + ", " + reason;
  return fail(Errc::unavailable, std::string(path) + ": " + std::string(what) + " failed: " + reason,
              number == ENOSPC || number == EDQUOT ? Value{{"reason", "disk_full"}} : Value());
}

Result<void> write_all(int fd, std::string_view bytes, std::string_view path) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return system_failure(path, "write");
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

Result<std::string> read_at(int fd, std::uint64_t offset, std::size_t max_bytes, std::string_view path) {
  std::string bytes(max_bytes, '\0');
  std::size_t have = 0;
  while (have < max_bytes) {
    const ssize_t got = ::pread(fd, bytes.data() + have, max_bytes - have, static_cast<off_t>(offset + have));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return system_failure(path, "read");
    if (got == 0) break;
    have += static_cast<std::size_t>(got);
  }
  bytes.resize(have);
  return bytes;
}

static Result<void> sync_on_this_thread(int fd, std::string_view path) {
  const DiskWait wait(path);
  while (::fsync(fd) != 0) {
    if (errno != EINTR) return system_failure(path, "fsync");
  }
  return {};
}

Result<void> sync_file(int fd, std::string_view path) {
  // The caller closes `fd` even if the sync is left behind.
  UniqueFd copy(LimitedDiskWaits::apply() ? ::fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1);
  if (!copy) return sync_on_this_thread(fd, path);
  return LimitedDiskWaits::wait_for(
      [copy = std::move(copy), name = std::string(path)] { return sync_on_this_thread(copy.get(), name); });
}

bool lock_file(int fd, std::chrono::milliseconds timeout, LockKind kind) {
  // Most holders need a millisecond. The pauses grow, so that many waiting processes leave the CPU to the holder.
  constexpr std::chrono::milliseconds first_pause{1}, longest_pause{32};
  std::optional<DiskWait> wait;
  for (auto pause = first_pause;; pause = std::min(2 * pause, longest_pause)) {
    if (::flock(fd, (kind == LockKind::shared ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0) return true;
    if ((errno != EWOULDBLOCK && errno != EINTR) || timeout < pause) return false;
    if (!LimitedDiskWaits::check()) return false;
    if (!wait) wait.emplace();
    ::poll(nullptr, 0, static_cast<int>(pause.count()));
    timeout -= pause;
  }
}

}  // namespace p2p
