// WriteQueue: writes files on the pool, so that the loop does not wait for the disk.
//
//   writes.push([&state, text] { return state.write("claims.json", text); },
//               [this](const Result<void>& written) { if (written) act(); });
//
// The writes of all queues of one loop run one at a time, in the order in which they were pushed. A write that the loop
// makes itself through StateDir comes after them. Without a loop, `push` writes and calls `done` at once.
//
// Threads:  one loop. A Write runs on any thread, so it captures copies, and may not use a WriteQueue.
// Lifetime: the destructor finishes the writes. After it no callback runs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "base/result.hpp"
#include "base/threads/executor.hpp"

namespace p2p {

class WriteQueue {
 public:
  using Write = std::move_only_function<Result<void>()>;
  using Done = std::move_only_function<void(const Result<void>&)>;
  static constexpr std::size_t max_writes = 8;  ///< of one queue; each holds a file's content

  explicit WriteQueue(Executor* loop = nullptr);
  WriteQueue(const WriteQueue&) = delete;
  WriteQueue& operator=(const WriteQueue&) = delete;
  ~WriteQueue();

  void use(Executor& loop);
  /// Beyond `max_writes`, `done` gets an error inside the call.
  void push(Write write, Done done);
  /// For a file of which only the newest content matters: also drops an earlier `replace` that has not begun, with its `done`.
  void replace(Write write, Done done);
  /// Whether a `done` has yet to run.
  [[nodiscard]] bool is_busy() const;
  /// `done` runs after those of the writes so far, or with an error once the disk has stalled. It may run inside the call.
  void after_writes(Done done);

  /// Blocks until the writes that this thread has queued have ended; their callbacks run later. Fails as
  /// LimitedDiskWaits::check does.
  [[nodiscard]] static Result<void> finish_all();

 private:
  struct Lane;
  struct Owner;
  void add(Write write, Done done, bool is_replaceable);

  std::shared_ptr<Owner> owner_;
};

}  // namespace p2p
