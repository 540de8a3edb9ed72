// Starts a runner that keeps a task in a service's environment, and then lets go of it (docs/protocol/runner.md#tasks).
//
// Threads:  the main loop's.
// Lifetime: a start belongs to the loop. The runner and its task outlive the node.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "host/account_process.hpp"
#include "host/program_order.hpp"

namespace p2p {

struct TaskOrder {
  std::string service{};
  /// `settings.run` is the task's own command line, in which nothing is expanded.
  ProgramOrder program{};
  std::vector<std::string> secrets{};      ///< values
  std::vector<std::string> environment{};  ///< "NAME=value": what the service gets from the node
  std::string search_prefix{};  ///< is put before PATH; under an account, it is relative to the cache folder
  std::vector<AccountSpec::Archive> archives{};  ///< none, or the service's folder
  std::string directory{};  ///< the working folder if there is no archive; empty: the runner's own
  ProcessSettings::Limits limits{};
  UniqueFd channel{};        ///< the task's stdin
  std::uint32_t number = 0;  ///< names its unit, for `kill_task_in_unit`; 0: a random one
};

/// For a service that shares the node's account.
struct SharedTaskPlace {
  std::string runner{};  ///< the program's path
  std::string data{};
  std::string folder{};  ///< empty and private; the runner deletes it
  UniqueFd lock{};       ///< the runner keeps it open until then
};

/// Runs later on the loop: when the task's process exists, or with the reason why it never will.
using TaskStarted = std::move_only_function<void(Result<void>)>;

/// `port`: of the node.
void start_task_in_unit(Loop& loop, std::uint16_t port, TaskOrder order, TaskStarted started);
void start_shared_task(Loop& loop, const SharedTaskPlace& place, TaskOrder order, TaskStarted started);

/// Does nothing if there is no such unit.
void kill_task_in_unit(std::uint16_t port, const std::string& service, std::uint32_t number);
/// Kills the processes of the runner that has this SharedTaskPlace::folder, which then cleans up and exits. Any thread.
void kill_shared_task(const std::string& folder);

}  // namespace p2p
