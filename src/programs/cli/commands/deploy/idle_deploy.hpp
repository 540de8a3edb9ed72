// IdleDeploy: remembers that this user's last `deploy` of a service has changed nothing.
//
//  1. A pipeline runs `deploy shop || deploy rollback shop`, and service.toml has a typo.
//  2. `deploy` is refused, so the cluster still runs the good version, and may never have heard of the attempt.
//  3. The rollback would undo that version. It finds the mark, and is refused too.
//
// The mark is an empty file in the user's cache folder, or in /tmp for an account that cannot have one.
#pragma once

#include <chrono>
#include <filesystem>
#include <string>

#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"

namespace p2p {

class IdleDeploy {
 public:
  /// An older mark has nothing to do with the present command.
  static constexpr std::chrono::minutes counts_for{5};

  /// For a command line that names no service. Its mark counts for every service.
  explicit IdleDeploy(const CliContext& cli);
  IdleDeploy(const Invocation& args, const CliContext& cli, const std::string& service);

  void mark() const;
  void clear() const;
  /// Whether there is a recent mark.
  [[nodiscard]] bool is_marked() const;

 private:
  const Clock& clock_;
  std::filesystem::path file_, general_file_;
};

}  // namespace p2p
