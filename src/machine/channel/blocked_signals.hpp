// BlockedSignals: while it exists, these signals have no effect but to make a descriptor readable. For loops around poll(2).
//
// Threads: create it before any other thread, which then inherits the mask.
#pragma once

#include <initializer_list>

#include <signal.h>
#include <sys/signalfd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {

class BlockedSignals {
 public:
  explicit BlockedSignals(std::initializer_list<int> numbers) {
    sigset_t blocked;
    sigemptyset(&blocked);
    for (const int number : numbers) sigaddset(&blocked, number);
    (void)::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
    fd_.reset(::signalfd(-1, &blocked, SFD_NONBLOCK | SFD_CLOEXEC));
  }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;
  ~BlockedSignals() { (void)::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

  /// -1 when there was no free descriptor.
  [[nodiscard]] int fd() const { return fd_.get(); }
  /// The next signal that has arrived, or 0.
  [[nodiscard]] int take() const {
    signalfd_siginfo signal{};
    return ::read(fd(), &signal, sizeof signal) > 0 ? static_cast<int>(signal.ssi_signo) : 0;
  }

 private:
  sigset_t before_{};
  UniqueFd fd_;
};

}  // namespace p2p
