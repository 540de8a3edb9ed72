// A *task* is a process that a node starts to serve a channel: `p2p_admin --task KIND [USER]`. It runs as the user of
// `--as`, so that the kernel decides what it may open, and it is independent of the node, which only relays bytes.
// A task lives until its function returns, also when the node stops. docs/adr/0034-channels-and-tasks.md has the reasons.
//
// To add a kind: write `int serve_x(TaskContext&)` in the feature's folder, and list it in cli/tasks.cpp.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/time/clock.hpp"
#include "channel/channel.hpp"
#include "channel/login_user.hpp"
#include "channel/service_environment.hpp"

namespace p2p {

inline constexpr std::string_view task_verb = "--task";

/// What a task's function gets. The process has already become `user`, with umask 022, in the folder /. SIGPIPE and
/// SIGXFSZ are ignored, which a child process must undo. Its standard streams are /dev/null.
struct TaskContext {
  Channel channel;  ///< to the node that has started it, which usually relays it to a client
  Value params;     ///< from TaskRequest
  std::vector<UniqueFd> descriptors;  ///< likewise; they are closed on exec
  LoginUser user;
  const Clock& clock;
  mode_t command_umask = 022;  ///< without an account the node's, which its other commands have too
  /// With TaskRequest::service. The process then starts in that service's folder instead of /, and has its variables, which
  /// are also `user.environment`. When the task ends, all its descendants are killed.
  std::optional<ServiceEnvironment> service{};
};

struct TaskKind {
  std::string_view name;
  int (*serve)(TaskContext& task);  ///< returns the exit status
  bool is_login = false;            ///< it runs commands; see become_user
};

/// The main function of a task. `words` are the arguments after `task_verb`; stdin is a socket to the node.
[[nodiscard]] int run_task(std::span<const std::string> words, std::span<const TaskKind> kinds,
                           const Clock& clock);

}  // namespace p2p
