// Moves the input and output of one command of an exec channel, until the command has ended.
#pragma once

#include <optional>

#include "base/time/clock.hpp"
#include "channel/channel.hpp"
#include "exec/exec_process.hpp"

namespace p2p {

struct ExecLinks {
  Channel& client;
  Channel& supervisor;  ///< see exec_supervisor.hpp
  int child_signals;    ///< a signalfd for SIGCHLD
  const Clock& clock;
};

struct ExecEnd {
  int status = 0;
  bool is_output_open = false;  ///< a background process still had stdout or stderr
  bool is_input_complete = false;
  std::optional<Error> broken{};  ///< why the channel cannot be used any more
};

[[nodiscard]] Error unfinished_input_error();

/// Some of the output may still be queued in `links.client` afterwards.
[[nodiscard]] ExecEnd follow_exec_command(const ExecLinks& links, ExecProcess process);

}  // namespace p2p
