// ExecProcess: a command line that runs in a session of its own, with pipes for its standard streams.
//
// Threads:  one.
// Lifetime: destroying it closes the pipes and does not end the command.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/files/unique_fd.hpp"
#include "channel/login_user.hpp"

namespace p2p {

class ExecProcess {
 public:
  /// The kernel's limit for one argument, including its final null byte.
  static constexpr std::size_t max_command_line = std::size_t{128} << 10;

  /// Runs it with /bin/sh in the user's home directory, or in / if the user cannot enter that.
  [[nodiscard]] static Result<ExecProcess> start(const std::string& command_line, const LoginUser& user);

  /// None while it runs; 128 plus the number of the signal that has killed it.
  [[nodiscard]] std::optional<int> exit_status();
  /// Kills its process group, unless it has exited.
  void kill() const;

  // Not blocking. The owner closes them when it is done with them.
  UniqueFd input;
  std::array<UniqueFd, 2> outputs;  ///< stdout and stderr

 private:
  pid_t pid_ = 0;
  std::optional<int> status_;
};

}  // namespace p2p
