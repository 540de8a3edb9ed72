// StartQueue: bounds how many processes of services start at once, so that hundreds of interpreters do not fight
// for a few cores, and services become usable one after the other.
//
// Threads:  the loop's.
// Lifetime: outlives what `enter` returns.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <thread>

#include "base/threads/executor.hpp"

namespace p2p {

class StartQueue {
 public:
  /// After this time the next process may start too: one that takes longer mostly waits for something else than
  /// a core, such as a database. A lower value lets more slow starts run at once, a higher one delays the others.
  static constexpr std::chrono::seconds longest_turn{2};

  /// Starts a process; destroying the result ends it.
  using Start = std::move_only_function<std::shared_ptr<void>()>;

  /// Two for each core, because each also waits for the disk and for the node.
  [[nodiscard]] static std::size_t fitting() noexcept {
    return 2 * std::max<std::size_t>(1, std::thread::hardware_concurrency());
  }

  explicit StartQueue(Executor& loop, std::size_t at_once = fitting()) : loop_(loop), at_once_(at_once) {}
  StartQueue(const StartQueue&) = delete;
  StartQueue& operator=(const StartQueue&) = delete;

  /// Calls `start` from the loop when it is its turn; `first`: before all that wait. Destroy the returned object
  /// when the process has started, or to give up.
  [[nodiscard]] std::shared_ptr<void> enter(Start start, bool first = false);
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.size(); }

 private:
  struct Entry;

  void start_next();
  void leave(Entry& entry);
  void end_turn(Entry& entry);

  Executor& loop_;
  const std::size_t at_once_;
  std::list<Entry*> waiting_;
  std::size_t starting_ = 0;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
