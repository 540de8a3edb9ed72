// CommandTasks: the node's side of the tasks that run commands of jobs (command_task.hpp).
//
// Each task has a socket in one folder, named after its job. The file stays when the task has gone, so that a command is
// started at most once, also across restarts of the node.
//
// Threads:  the main loop. Each request to a task waits on a thread of its own, since it may take seconds.
// Lifetime: destroying it leaves the tasks alone, and no callback runs afterwards.
#pragma once

#include <filesystem>
#include <list>
#include <thread>

#include <system/detached_commands.hpp>

#include "channel/channel_host.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Why a command of CommandTasks::run has failed.
[[nodiscard]] std::string failure_of_step(const Value& ended);

class CommandTasks {
 public:
  using Reply = system_service::DetachedCommands::Reply;

  /// `folder`: relative to the state directory.
  CommandTasks(Executor& loop, ChannelHost& channels, const StateDir& state, std::string folder);
  CommandTasks(const CommandTasks&) = delete;
  CommandTasks& operator=(const CommandTasks&) = delete;
  ~CommandTasks();

  /// These five are as in DetachedCommands. not_found, with `reason: "task_is_gone"`, when the task has ended.
  [[nodiscard]] bool knows(const std::string& job) const;
  /// `service`: further options if the order names one.
  void start(const system_service::DetachedOrder& order, Reply done, TaskService service = {});
  void read(const std::string& job, std::uint64_t after, std::size_t max_bytes, Reply done);
  void stop(const std::string& job, Reply done);
  void release(const std::string& job);

  /// Starts a command and waits for its end. `done` gets the member `ended` of system.read_command, with `last_line`,
  /// and the first 64 KiB of `output`. `order.job` must be new.
  void run(const system_service::DetachedOrder& order, std::function<void(Value ended)> done);
  /// Whether the task still exists. It stays until its outcome has been read.
  [[nodiscard]] bool is_alive(const std::string& job) const;
  /// Opens a channel of the kind `input`.
  void open_input(const ChannelRequest& request, SocketDone done);
  /// Call it regularly: it removes old sockets.
  void tick();

 private:
  [[nodiscard]] std::string socket_of(const std::string& job) const;
  [[nodiscard]] Result<std::vector<UniqueFd>> descriptors_for(
      const system_service::DetachedOrder& order) const;
  void ask(const std::string& job, Value request, Reply done);
  void read_to_end(const std::string& job, const Value& previous, std::function<void(Value)> done);

  Executor& loop_;
  ChannelHost& channels_;
  const StateDir& state_;
  const std::string folder_;
  const UniqueFd is_closing_;  // interrupts the threads
  std::list<std::jthread> requests_;
  Instant next_cleaning_{};
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
