// Ends what a command leaves in its process group, like the end of a terminal session: a job that ignores the
// hangup signal (`nohup`) or has a session of its own (`setsid`, a daemon) runs on; others are killed.
//
// A job may still be on its way to that when the shell ends. So it is judged when it waits for something, or has
// used so much processor time that it does its work already.
//
// A job that reads from a pipe is a filter, such as the process substitution in `exec > >(tee log)`. It still holds output
// of the command when the shell ends, and ends by itself once its writers are gone. So it can be spared and waited for.
//
// When the command itself is ended, by its time limit or its caller, jobs started with `nohup ... &` or `setsid` run on
// as well. `nohup` alone, without &, protects no command from its time limit.
//
// Threads: any. When there are jobs, end_background_jobs blocks for `settle_ms` at most and then, as CommandProcesses
// does with SIGKILL, until they have ended, for about 100 ms at most.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "descriptor.hpp"

namespace system_service {

struct EndedJob {
  pid_t pid = 0;
  std::string name;
};

enum class Filters { spare, kill };

/// Kills jobs and adds them to `ended`. Returns whether filters were spared. `group` is the pid of the command's program,
/// which has ended. Reap it first, or the group is never empty and /proc is always searched. `pause(ms)` waits, and returns
/// false when there is no more time.
[[nodiscard]] bool end_background_jobs(pid_t group, Filters filters, std::int64_t settle_ms,
                                       const std::function<bool(int ms)>& pause,
                                       std::vector<EndedJob>& ended);

enum class FilterState {
  none,
  busy,  ///< one of them has input left, or has reached its end and is finishing
  idle   ///< all wait for a writer that continues, such as a daemon
};
[[nodiscard]] FilterState filter_state(pid_t group);

/// For the user: "background jobs ended with the command: sleep (pid 812); ...".
[[nodiscard]] std::string note_of(const std::vector<EndedJob>& jobs);

/// The processes that end when a command is ended: all that it has started, except jobs that run on. Programs such as
/// timeout(1) start a process group of their own, and su, runuser and sudo even a session. These belong to the command too.
class CommandProcesses {
 public:
  CommandProcesses() = default;
  /// `leader`: the pid of the command's program, which only `reap_leader` may reap.
  explicit CommandProcesses(pid_t leader) : leader_(leader), sessions_{leader} {}

  void signal(int signal);
  [[nodiscard]] bool any_is_alive();
  /// Its exit status, or the negative signal; nothing if it has not ended. Does not wait, and may be called again.
  std::optional<int> reap_leader();

 private:
  void forget_reused_leader();

  std::optional<int> status_;
  pid_t leader_ = 0;
  std::vector<pid_t> sessions_;  // remembered, because su may end before the processes of its session
};

/// If a job that runs on still holds the write end of `pipe`, reads and discards what it writes, in a process of its
/// own: otherwise SIGPIPE would end the job at its next line.
void discard_further_output(Descriptor pipe, const std::vector<std::string>& environment);

}  // namespace system_service
