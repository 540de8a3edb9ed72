// Starts a program: fork and exec. Everything is prepared before the fork: until exec, the child of a
// multithreaded process may only make system calls.
//
// Threads: `plan_child` the loop's; `run_child_plan` any that lives as long as the child, which the kernel
// kills when this thread ends.
#pragma once

#include <memory>
#include <utility>

#include <signal.h>
#include <sys/types.h>

#include "base/files/unique_fd.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

/// A running program. Its whole group is killed when this is destroyed.
class StartedChild {
 public:
  StartedChild() = default;
  explicit StartedChild(pid_t pid) noexcept : pid_(pid) {}
  StartedChild(StartedChild&& other) noexcept
      : pid_(std::exchange(other.pid_, 0)), pidfd_(std::move(other.pidfd_)) {}
  StartedChild& operator=(StartedChild&& other) noexcept {
    std::swap(pid_, other.pid_);
    std::swap(pidfd_, other.pidfd_);
    return *this;
  }
  ~StartedChild() {
    if (pid_ > 0) (void)kill_and_reap();
  }

  /// Opens the descriptor that is readable once the program has ended.
  [[nodiscard]] bool open_pidfd();
  [[nodiscard]] int pidfd() const noexcept { return pidfd_.get(); }
  [[nodiscard]] pid_t pid() const noexcept { return pid_; }

  /// To the group. Until the child is reaped its pid cannot be reused, so this cannot hit another process.
  void signal(int number) const {
    if (pid_ > 0) ::kill(-pid_, number);
  }
  /// Kills the group and waits for the end of the program.
  siginfo_t kill_and_reap();

 private:
  pid_t pid_ = 0;
  UniqueFd pidfd_;
};

struct ChildPlan;
struct ChildPlanDeleter {
  void operator()(ChildPlan* plan) const noexcept;
};
using ChildPlanPtr = std::unique_ptr<ChildPlan, ChildPlanDeleter>;

/// Finds the program and duplicates the descriptors of `spec`. `output` becomes stdout and stderr, unless
/// `spec` has other descriptors or a file.
[[nodiscard]] Result<ChildPlanPtr> plan_child(ChildSpec spec, int output);

/// Returns once the program runs, or the error. This may take long when a file system or the machine is slow.
[[nodiscard]] Result<StartedChild> run_child_plan(ChildPlan& plan);

}  // namespace p2p
