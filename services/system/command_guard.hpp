// CommandGuard: kills running commands if the node itself is killed. It is a small process next to the node,
// a shell that reads the list of process groups from a socket. When the node ends for whatever reason, its
// end of the socket closes, and the guard kills the groups on the list.
//
// Started with the first command; if it was ended, it is restarted for the next one.
//
// Threads: any.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <sys/types.h>

#include "descriptor.hpp"

namespace system_service {

class CommandGuard {
 public:
  explicit CommandGuard(std::vector<std::string> environment) : environment_(std::move(environment)) {}
  CommandGuard(const CommandGuard&) = delete;
  CommandGuard& operator=(const CommandGuard&) = delete;
  /// Like the end of the node: kills the groups that are still watched.
  ~CommandGuard();

  /// Call before a command starts. Returns 0, or the errno why the guard cannot run; then no command may
  /// start.
  [[nodiscard]] int ensure_running();
  /// A child announces itself before exec, so that its program never runs unguarded, whenever the node dies. The parent
  /// then calls `watch` or `forget`, also if this has failed.
  static bool announce_self(const Descriptor& connection);
  [[nodiscard]] Descriptor connection() const;
  /// `announced_to`: the `pid` of a guard that knows the group already.
  void watch(pid_t group, pid_t announced_to = 0);
  /// Call as soon as the group is empty, since its number may be reused then.
  void forget(pid_t group);
  /// -1 when no guard runs.
  [[nodiscard]] pid_t pid() const;

 private:
  [[nodiscard]] int start();
  void end();

  const std::vector<std::string> environment_;
  mutable std::mutex mutex_;  // of what follows
  std::set<pid_t> groups_;
  pid_t pid_ = -1;
  Descriptor process_, socket_;
};

}  // namespace system_service
