// TaskCommand: the command of a job inside its task. It runs on a thread of its own, by the same rules as a command inside
// the node (services/system/command.hpp), and its output and result are kept in memory until they are read.
//
// Threads: any. Lifetime: destroying it waits for the end of the command.
#pragma once

#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <thread>

#include <system/command.hpp>
#include <system/output_buffer.hpp>

#include "channel/task.hpp"
#include "jobs/machine/task_input.hpp"

namespace p2p {

class TaskCommand {
 public:
  /// `task` has the parameters that CommandTasks sends, and must outlive it. `script`: empty for a command line.
  TaskCommand(const TaskContext& task, const std::string& script);

  /// The result of system.read_command, with an attachment. Waits a few seconds if there is nothing new.
  [[nodiscard]] Value read(std::uint64_t after, std::size_t max_bytes);
  /// Returns whether it was still running.
  bool cancel();
  /// Serves a channel of the kind `input`.
  void feed(Channel& channel);
  [[nodiscard]] bool has_ended() const { return output_->is_finished(); }

 private:
  [[nodiscard]] Result<system_service::CommandRequest> prepare(const Value& params,
                                                               const std::string& script);
  void run();
  void finish(Value ended);
  [[nodiscard]] Value run_to_end();

  const std::optional<ServiceEnvironment>& service_;
  const std::vector<std::string> environment_;
  const std::shared_ptr<system_service::OutputBuffer> output_ =
      std::make_shared<system_service::OutputBuffer>();
  system_service::CommandGuard guard_{environment_};
  std::optional<TaskInput> input_;
  std::optional<system_service::Command> command_;  // none when it cannot start
  std::string script_file_;
  std::atomic<bool> is_cancelled_ = false;
  Value ended_;  // set before the output finishes
  std::promise<void> has_finished_;
  const std::shared_future<void> end_ = has_finished_.get_future();
  std::jthread thread_;
};

}  // namespace p2p
