// A sweep removes the virtual environments of one place, except those that are named or in use. It is a shell script, because
// the node cannot read the cache of a service's account.
//
// Threads: any.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

/// `root`: the folder in the state directory; empty: the one in the cache of the account that runs the command.
/// `since`: an environment that was chosen for a start after this time stays too.
[[nodiscard]] std::vector<std::string> sweep_command(const std::string& root,
                                                     const std::set<std::string>& needed, WallTime since);

struct SweepOutcome {
  std::vector<std::string> removed{};  ///< names
  bool is_unfinished = false;          ///< one that is not needed is still in use
  std::string error{};                 ///< the first message of a tool
};
[[nodiscard]] SweepOutcome sweep_outcome(std::string_view output);

}  // namespace p2p
