// Runner: the main process of a service's unit. It unpacks what the node sends, runs one command, signals and measures
// it for the node, and passes on a host's connection (docs/protocol/runner.md). It decides nothing.
//
// Threads:  the only one of its process.
// Lifetime: it stops the loop when the node has closed the connection, unless a program or task is to outlive the node.
#pragma once

#include <memory>
#include <string>

#include "host/runner_message.hpp"
#include "net/loop/fd_watch.hpp"
#include "net/processes/child_process.hpp"
#include "net/sockets/one_shot_unix_listener.hpp"
#include "runner/program_host.hpp"
#include "runner/task_host.hpp"

namespace p2p {

class Runner {
 public:
  /// `signals`: a signalfd for SIGCHLD and SIGTERM. `folder`: the unit's private one.
  Runner(Loop& loop, UniqueFd node, UniqueFd signals, std::string folder);

 private:
  void receive();
  [[nodiscard]] Result<void> run(RunnerMessage& order);
  [[nodiscard]] Result<void> unpack(RunnerMessage& order);
  [[nodiscard]] Result<void> host_task(RunnerMessage& order);
  [[nodiscard]] Result<void> start_command(RunnerMessage& order);
  [[nodiscard]] Result<std::string> listen_for_host();
  [[nodiscard]] Result<void> host_program(RunnerMessage& order);
  [[nodiscard]] Result<void> attach_program(RunnerMessage& message, const std::string& token);
  void on_program_message(RunnerMessage& message);
  void on_node_lost();
  void reconnect();
  void report_exit(int status, int signal);
  void on_signal();
  void measure();
  void send(const RunnerMessage& message);

  Loop& loop_;
  UniqueFd node_;
  const uid_t node_uid_;
  const UniqueFd signals_;
  std::string folder_;
  std::optional<FdWatch> node_watch_;
  FdWatch signal_watch_;
  UniqueFd lifeline_;
  std::int64_t polled_memory_ = 0;  // bytes; 0: there is no limit, or the kernel enforces it
  std::unique_ptr<OneShotUnixListener> listener_;
  std::unique_ptr<ChildProcess> child_;  // either this, `program_` or `task_`
  std::unique_ptr<ProgramHost> program_;
  std::unique_ptr<TaskHost> task_;
  std::string reconnect_;  // where the next node listens; empty: the program ends with this one
};

}  // namespace p2p
