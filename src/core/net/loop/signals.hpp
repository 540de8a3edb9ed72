// Signals: handles signals as jobs of the loop, where any code may run. While it exists they do not end the
// program.
//
// With SignalDelivery::loop_thread_only the signals come to the loop's thread only: system calls of other
// threads are not interrupted, and a busy thread does not delay a signal. The constructor blocks them in the
// calling thread (and in threads created by it later); the loop's first turn unblocks them.
//
// Threads: created and destroyed by one thread, the loop's own or another; the handler runs on the loop's.
#pragma once

#include <functional>
#include <initializer_list>
#include <memory>

#include "net/loop/loop.hpp"

namespace p2p {

enum class SignalDelivery { any_thread, loop_thread_only };

class Signals {
 public:
  /// Calls `handler(number)` for each signal received. Throws std::system_error for a signal that cannot be
  /// handled.
  Signals(Loop& loop, std::initializer_list<int> numbers, std::move_only_function<void(int)> handler,
          SignalDelivery delivery = SignalDelivery::any_thread);
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;
  ~Signals();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with the pending wait
};

}  // namespace p2p
