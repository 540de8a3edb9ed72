// Poller: reports when the sockets of one server are ready, level-triggered: an epoll set that the loop
// watches as one descriptor. With Asio's own operations each request would cost an additional read and about
// a tenth more CPU.
//
// Threads: the loop's own.
#pragma once

#include <array>
#include <cstdint>

#include <sys/epoll.h>

#include "base/files/unique_fd.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

/// The owner of a socket in a Poller.
class PollListener {
 public:
  /// `events`: EPOLLIN and so on. May remove any listener, including itself.
  virtual void on_ready(std::uint32_t events) = 0;

 protected:
  ~PollListener() = default;
};

class Poller {
 public:
  /// Throws std::system_error when the kernel cannot create an epoll set.
  explicit Poller(Loop& loop);

  /// False when the kernel does not accept the socket.
  [[nodiscard]] bool add(int fd, std::uint32_t events, PollListener& listener);
  void change(int fd, std::uint32_t events, PollListener& listener);
  /// After this call `listener` gets no more events, not even those already reported by the kernel.
  void remove(int fd, PollListener& listener);

 private:
  void dispatch();

  UniqueFd epoll_;
  std::array<epoll_event, 128> ready_{};  // events of the running dispatch
  int count_ = 0, next_ = 0;
  FdWatch watch_;
};

}  // namespace p2p
