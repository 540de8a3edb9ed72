// run_detached: work on a thread that nobody joins, because it may hang, for example on a file system or a connection.
//
// Such a thread can outlive main(), and exit() would then destroy static objects that it uses, also those of libraries.
// A program therefore ends with `exit_status_of_main`. Threads: any.
#pragma once

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <thread>
#include <utility>

namespace p2p {

inline std::atomic<int> running_detached_threads = 0;

/// Throws like std::thread when no thread can be started.
template <class Work>
void run_detached(Work work) {
  ++running_detached_threads;
  try {
    std::thread([work = std::optional<Work>(std::move(work))]() mutable {
      (*work)();
      work.reset();  // the destructors of its captures may use static objects too
      --running_detached_threads;
    }).detach();
  } catch (...) {
    --running_detached_threads;
    throw;
  }
}

/// Returns `status`; but while a detached thread runs, ends the process with it and destroys no static object.
[[nodiscard]] inline int exit_status_of_main(int status) {
  if (running_detached_threads == 0) return status;
  (void)std::fflush(nullptr);
  std::_Exit(status);
}

}  // namespace p2p
