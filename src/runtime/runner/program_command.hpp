// The command line and environment of a program, and its start.
#pragma once

#include "host/program_order.hpp"

namespace p2p {

/// What the runner knows before the node describes the program.
struct ProgramPlace {
  std::string directory{};
  std::string secrets_folder{};            ///< created if the program has `secret_files`
  std::vector<std::string> environment{};  ///< "NAME=value"

  [[nodiscard]] ProgramVariables variables() const;
  void remove_secrets() const;
};

/// All variables are expanded, so any part may contain a secret.
struct ProgramCommand {
  std::vector<std::string> run{}, check{}, environment{};
  std::string directory{}, program{};
};

/// The program's environment. Also writes the secret files.
[[nodiscard]] Result<ProgramVariables> prepare_variables(const ProgramOrder& order, const ProgramPlace& place,
                                                         const std::string& data_dir);
/// The same, and it finds the program.
[[nodiscard]] Result<ProgramCommand> prepare_command(const ProgramOrder& order, const ProgramPlace& place,
                                                     const std::string& data_dir);
/// The caller reaps the process. Unlike with ChildProcess, its children can outlive it.
[[nodiscard]] Result<pid_t> start_program(const ProgramCommand& command, int output, int errors);

}  // namespace p2p
