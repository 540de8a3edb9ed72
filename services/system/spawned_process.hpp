// SpawnedProcess: starts a program isolated from the node: a session of its own, only the three standard
// streams, no terminal, default signal handling, and the given environment.
//
// The node's own ChildProcess (src/core/net) cannot serve here: a service uses nothing but the SDK, and these
// programs are awaited by a thread, and start in a folder that is open.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "descriptor.hpp"

namespace system_service {

struct SpawnedProcess {
  pid_t pid = -1;       ///< also the id of its session and process group
  Descriptor process;   ///< readable once the process has ended
  Descriptor out, err;  ///< the read ends, non-blocking
};

/// `arguments[0]` is the path of the program. Its stdin is `input`, or /dev/null for -1. On failure the errno.
[[nodiscard]] std::expected<SpawnedProcess, int> spawn_process(const std::vector<std::string>& arguments,
                                                               const Descriptor& directory,
                                                               const std::vector<std::string>& environment,
                                                               int input = -1,
                                                               const std::function<bool()>& prepare = {});

/// The same in /, with `input` as stdin. Its stdout is `output`, or /dev/null for -1.
[[nodiscard]] std::expected<SpawnedProcess, int> spawn_reader(const std::vector<std::string>& arguments,
                                                              const Descriptor& input,
                                                              const std::vector<std::string>& environment,
                                                              int output = -1);

}  // namespace system_service
