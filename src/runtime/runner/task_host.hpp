// TaskHost: runs a task in a service's environment (docs/protocol/runner.md#tasks). It needs no node, so it enforces
// the limits that the kernel does not.
//
// Threads:  the only one of its process.
// Lifetime: it stops the loop when the task has ended. Destroying it kills all that is left, and deletes the folder's files.
#pragma once

#include <string>

#include "host/group_usage.hpp"
#include "host/runner_message.hpp"
#include "net/loop/loop.hpp"
#include "runner/program_command.hpp"

namespace p2p {

class TaskHost {
 public:
  /// `folder`: the runner's private one. If that is missing or its disk is full, the task gets one in memory.
  TaskHost(Loop& loop, RunnerMessage& order, std::string folder);
  TaskHost(const TaskHost&) = delete;
  TaskHost& operator=(const TaskHost&) = delete;
  ~TaskHost();

  /// Where its files are to be unpacked.
  [[nodiscard]] const std::string& folder() const noexcept { return folder_; }
  [[nodiscard]] Result<void> start(RunnerMessage& order);
  [[nodiscard]] bool has_started() const noexcept { return task_ != 0; }
  /// Passes SIGTERM on.
  void stop();
  /// Call it after SIGCHLD.
  void reap();

 private:
  void check_limits();

  Loop& loop_;
  const std::string given_folder_, folder_;
  const ProgramPlace place_;
  const UniqueFd lock_;
  const ProcessSettings::Limits polled_;
  ResourceLimiter limiter_{polled_};
  UniqueFd document_;  // the task reads it, and later the reason that is appended
  bool has_reason_ = false;
  pid_t task_ = 0;
};

}  // namespace p2p
