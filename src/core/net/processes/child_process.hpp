// ChildProcess: runs a program and reports on the loop when it has ended. No shell is involved: arguments are
// passed unchanged. The child gets only the given environment: no inherited descriptors, signal masks,
// terminal or new privileges. It runs in a process group of its own, so that its children are killed with it.
//
// Starting a program takes long when the machine is busy or a file system slow, so the loop's pool does it. A loop
// without a pool does it itself.
//
// Threads:  the loop's own.
// Lifetime: destroying it kills the whole group without calling `done`. `done` may destroy it.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

struct ChildSpec {
  std::vector<std::string>
      argv;  ///< the program first: a path, or a name that is looked up in `environment`'s PATH
  std::vector<std::string> environment;   ///< "NAME=value"
  std::string directory;                  ///< working directory; empty: that of this process
  std::string output_file;                ///< stdout and stderr go there (truncated first); empty: captured
  std::size_t capture_limit = 64 * 1024;  ///< bytes of captured output; the rest is discarded
  int output = -1, errors = -1;           ///< open descriptors to use as stdout and stderr; -1: none
  int input = -1;                         ///< likewise for stdin; -1: /dev/null
  std::chrono::milliseconds time_limit{120'000};  ///< then the group is killed; 0: no limit
  int nice = 0;
  // Limits of each process in the group; 0: inherited.
  std::uint64_t data_size = 0;  ///< bytes of writable memory, also if only reserved; it can be raised later
  std::uint64_t cpu_seconds = 0;
  std::uint64_t open_files = 0;
  /// A number by which /proc/PID/limits identifies all descendants, even those that detach themselves and overwrite
  /// their environment. It is the soft RLIMIT_LOCKS, which Linux has not enforced since 2.4.25. 0: none.
  std::uint64_t mark = 0;
};

struct ChildResult {
  int exit_code = 0;  ///< when the program exited by itself
  int signal = 0;     ///< that killed it; 0: none
  bool timed_out = false;
  bool cancelled = false;
  std::optional<Error> not_started;  ///< the program never ran; with an exit code of 127, as in a shell
  std::string output;                ///< when captured
  bool output_cut = false;           ///< output exceeded `capture_limit`
  std::chrono::nanoseconds duration{0};

  [[nodiscard]] bool ok() const noexcept { return exit_code == 0 && signal == 0; }
};

class ChildProcess {
 public:
  using Done = std::move_only_function<void(ChildResult)>;

  /// Starts the program; `done` runs on the loop when it has ended. not_found when the program or the
  /// directory does not exist, forbidden when it may not be executed. What the pool finds out comes with `done`,
  /// as `not_started`.
  [[nodiscard]] static Result<std::unique_ptr<ChildProcess>> start(Loop& loop, const ChildSpec& spec,
                                                                   Done done);

  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  ~ChildProcess();

  /// Kills the group; `done` runs soon after, with `cancelled` set.
  void cancel();
  /// Sends a signal to the group. It ends a program that does not run yet.
  void signal(int number);
  /// 0 until the program runs.
  [[nodiscard]] pid_t pid() const noexcept;

 private:
  struct Impl;
  explicit ChildProcess(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
