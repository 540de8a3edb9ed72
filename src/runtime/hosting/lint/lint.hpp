// lint: checks the folder of a service without a running node: names, owners and permissions, the kind of
// program, whether it compiles (with the node's command line, in a temporary folder), and what it declares.
// The service is loaded in a child process, because it may crash or hang.
//
// It calls the same functions as a node in the same order, so both agree on what is an error. Things that a
// node accepts but the author should know are warnings.
//
// Threads: blocks the caller, for seconds when it compiles. SIGINT and SIGTERM end it early and leave no
// files behind.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "hosting/compiling/compile_command.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/lint/lint_report.hpp"
#include "hosting/processes/host_launch.hpp"

namespace p2p {

struct LintRequest {
  std::string folder;      ///< of the service; its parent counts as the services folder
  std::string name, file;  ///< as for `deploy`; with either, the package is checked instead of the folder
  std::string temporary;   ///< folder for temporary files: "/tmp"
  CompileSetup setup;      ///< `services_dir` is set by lint
  Compiler::Settings compiler;
  /// The program that describes a library, with its first arguments: {"/proc/self/exe", "__describe"}. Four
  /// more arguments are added, see hosting/lint/service_description.hpp.
  std::vector<std::string> describer;
  HostPaths hosts;  ///< for services in separate processes; `run_dir` and `random` are set by lint
  std::chrono::milliseconds load_limit{10'000};  ///< time limit for loading the service
};

[[nodiscard]] LintReport lint(const LintRequest& request);

}  // namespace p2p
