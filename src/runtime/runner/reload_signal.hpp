// ReloadSignal: sends `endpoints_signal` once the program can handle it. A program that is starting, or executes itself
// again to reload, would die from the signal or miss it.
//
// Lifetime: until the loop has stopped.
#pragma once

#include <sys/types.h>

#include "runner/program_output.hpp"

namespace p2p {

class ReloadSignal {
 public:
  ReloadSignal(Loop& loop, ProgramOutput& output) : loop_(loop), output_(output) {}

  /// Nothing is sent while either is 0.
  void set_target(pid_t pid, int number);
  /// Requests that wait share one signal.
  void request();

 private:
  void attempt();

  Loop& loop_;
  ProgramOutput& output_;
  pid_t pid_ = 0;
  int number_ = 0;
  int attempts_ = 0;
  bool is_wanted_ = false, is_pausing_ = false;
};

}  // namespace p2p
