// Knows which threads the code of a service has started, also through other libraries (std::thread, libcurl).
//
// The program has a pthread_create of its own, which the dynamic loader prefers to libc's for all libraries. It
// records the return addresses on the creator's stack until the thread ends.
//
// Threads: any.
#pragma once

#include <cstddef>

#include "hosting/libraries/crash_line.hpp"

namespace p2p {

struct RunningThreads {
  std::size_t all = 0;
  std::size_t detached = 0;  ///< nobody can wait for their end
};

/// The threads that were started by this code, or by its threads, and still run.
[[nodiscard]] RunningThreads running_threads(const CodeRange& code);

}  // namespace p2p
