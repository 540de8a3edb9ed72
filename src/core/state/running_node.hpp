// RunningNode: tells other processes that a node is running with the keys of this state directory, so that none
// replaces them meanwhile.
//
//   auto running = RunningNode::enter(state);   // before the keys are read
//   running->set_port(8001);                    // when it listens
//
// The kernel forgets it when the process ends, in whatever way.
#pragma once

#include <cstdint>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class RunningNode {
 public:
  /// Waits while a process replaces the keys, at most StateDir::lock_timeout.
  [[nodiscard]] static Result<RunningNode> enter(const StateDir& state);

  /// For the error that others get; 0 until then.
  [[nodiscard]] Result<void> set_port(std::uint16_t port);

 private:
  RunningNode(UniqueFd file, std::string path) : file_(std::move(file)), path_(std::move(path)) {}

  UniqueFd file_;
  std::string path_;
};

/// As long as the result lives, no node starts in this directory. conflict, with port and process, when one is
/// running, including those of earlier versions unless their audit log lies elsewhere (`audit.file`).
[[nodiscard]] Result<UniqueFd> keep_nodes_out(const StateDir& state);

}  // namespace p2p
