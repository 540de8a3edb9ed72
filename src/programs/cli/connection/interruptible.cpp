#include "cli/connection/interruptible.hpp"

#include <array>
#include <climits>
#include <thread>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/interrupted.hpp"

namespace p2p {

Result<void> run_interruptibly(P2PClient& client, const std::function<void(int interrupt)>& work) {
  if (client.cancelled()) return fail(interrupted_error());
  const UniqueFd interrupt(::eventfd(0, EFD_CLOEXEC));
  if (!interrupt) return system_failure("p2p_admin", "eventfd");
  std::jthread working([&] {
    work(interrupt.get());
    client.loop().post([&client] { client.loop().stop(); });
  });
  client.run_loop([&] { (void)::eventfd_write(interrupt.get(), 1); });
  working.join();
  if (client.cancelled()) return fail(interrupted_error());
  return {};
}

bool is_interrupted(int interrupt) {
  pollfd watched{interrupt, POLLIN, 0};
  return ::poll(&watched, 1, 0) > 0;
}

/// The descriptor is shared with other processes, so it must not be made non-blocking.
Result<void> write_stdout(std::string_view bytes, int interrupt) {
  if (struct stat file{};
      ::fstat(STDOUT_FILENO, &file) != 0 || S_ISREG(file.st_mode) || S_ISBLK(file.st_mode))
    return write_all(STDOUT_FILENO, bytes, "standard output");
  while (!bytes.empty()) {
    std::array<pollfd, 2> watched{{{STDOUT_FILENO, POLLOUT, 0}, {interrupt, POLLIN, 0}}};
    if (::poll(watched.data(), watched.size(), -1) < 0 && errno == EINTR) continue;
    if (watched[1].revents != 0) return fail(interrupted_error());
    const iovec all{const_cast<char*>(bytes.data()), bytes.size()};  // NOLINT: it is only read
    ssize_t written = ::pwritev2(STDOUT_FILENO, &all, 1, -1, RWF_NOWAIT);
    // Terminals, and pipes before Linux 6.4, lack that flag. A pipe that is writable has room for PIPE_BUF bytes.
    if (written < 0 && errno != EPIPE)
      written = ::write(STDOUT_FILENO, bytes.data(), std::min<std::size_t>(bytes.size(), PIPE_BUF));
    if (written < 0 && errno != EINTR && errno != EAGAIN) return system_failure("standard output", "write");
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

}  // namespace p2p
