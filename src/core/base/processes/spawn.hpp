// spawn_program: the one place that starts programs. The child gets the default action for every signal and a new
// session, so it leads a process group and has no terminal. The caller reaps it.
// It is the library p2p_spawn, which needs only the C and C++ libraries. On an event loop, use ChildProcess.
//
// Threads: any. The calling thread waits until the program runs, which takes long on a slow file system.
#pragma once

#include <array>
#include <expected>
#include <functional>
#include <string>
#include <vector>

#include <sys/types.h>

namespace p2p {

struct SpawnSpec {
  std::string program{};                   ///< empty: the first argument
  std::vector<std::string> arguments{};    ///< starting with the program's name
  std::vector<std::string> environment{};  ///< "NAME=value"; nothing is inherited
  bool searches_path = false;              ///< looks up a name without a slash in the PATH of this process
  std::array<int, 3> streams{-1, -1, -1};  ///< stdin, stdout and stderr; -1: /dev/null
  int descriptor_3 = -1;                   ///< -1: none
  bool keeps_descriptors = false;          ///< passes on all others that are not close-on-exec
  bool keeps_signal_mask = false;          ///< of the calling thread; otherwise no signal is blocked
  bool keeps_failed_child = false;         ///< see SpawnFailure::child
  int directory_descriptor = -1;           ///< the working directory; -1: that of this process
  std::string directory{};                 ///< the same as a path, entered after `prepare`
  /// Runs in the child once it has its streams. The child shares our memory, so this may only make system calls.
  /// It sets errno when it returns false.
  std::function<bool()> prepare{};
};

struct SpawnFailure {
  enum class Step : int { pipe, process, directory, descriptors, prepare, exec } step;
  int number;       ///< errno
  pid_t child = 0;  ///< only with `keeps_failed_child`: it exits with status 127, and the caller reaps it
};

[[nodiscard]] std::expected<pid_t, SpawnFailure> spawn_program(const SpawnSpec& spec);

}  // namespace p2p
