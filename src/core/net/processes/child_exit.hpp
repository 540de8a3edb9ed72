// open_child_exit: a descriptor that becomes readable when a child has ended. The caller still reaps the child.
//
// It is a pidfd where possible. Linux before 5.3 has none, and the system call filters of older systemd and container
// runtimes refuse it; then one thread per child waits. Threads: any.
#pragma once

#include <cerrno>
#include <csignal>
#include <system_error>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {

/// `error`: the errno of pidfd_open, which itself needs no permission.
[[nodiscard]] inline bool lacks_pidfd(int error) { return error == ENOSYS || error == EPERM; }

/// The caller closes the result. -1 and errno on failure.
[[nodiscard]] inline int open_child_exit(pid_t child) {
  const int pidfd = static_cast<int>(::syscall(__NR_pidfd_open, child, 0));
  if (pidfd >= 0 || !lacks_pidfd(errno)) return pidfd;
  UniqueFd event(::eventfd(0, EFD_CLOEXEC));
  int result = event ? ::fcntl(event.get(), F_DUPFD_CLOEXEC, 0) : -1;
  if (result < 0) return -1;
  sigset_t all, before;  // the thread must not receive the process's signals
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    std::thread([child, ended = std::move(event)] {
      siginfo_t info{};
      while (::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT) != 0 && errno == EINTR)
        continue;
      (void)::eventfd_write(ended.get(), 1);
    }).detach();
  } catch (const std::system_error& error) {
    ::close(std::exchange(result, -1));
    errno = error.code().value();
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return result;
}

}  // namespace p2p
