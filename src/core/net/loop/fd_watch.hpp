// FdWatch: reports when a descriptor is readable, until it is destroyed. It does not own the descriptor,
// which must stay open as long as the watch and is made non-blocking.
//
// Threads: the loop's own. The callback may destroy the watch.
#pragma once

#include <memory>

#include "net/loop/loop.hpp"

namespace p2p {

class FdWatch {
 public:
  /// `on_readable` runs in each turn of the loop in which the descriptor is readable or at its end.
  FdWatch(Loop& loop, int fd, Job on_readable);
  FdWatch(const FdWatch&) = delete;
  FdWatch& operator=(const FdWatch&) = delete;
  ~FdWatch();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with the pending asynchronous wait
};

}  // namespace p2p
