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
// Threads: any. When there are jobs, end_background_jobs blocks for `settle_ms` at most and then, as signal_command does
// with SIGKILL, until they have ended, for about 100 ms at most.
#pragma once

#include <cstdint>
#include <functional>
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
/// which has ended and must not be reaped yet: its pid names the group. `pause(ms)` waits, and returns false when there is
/// no more time.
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

/// Sends the signal to the command and all that it has started, except jobs that run on.
void signal_command(pid_t group, int signal);
/// Whether the command, or anything but jobs that run on, is alive.
[[nodiscard]] bool is_command_alive(pid_t group);

/// If a job that runs on still holds the write end of `pipe`, reads and discards what it writes, in a process of its
/// own: otherwise SIGPIPE would end the job at its next line.
void discard_further_output(Descriptor pipe, const std::vector<std::string>& environment);

}  // namespace system_service
