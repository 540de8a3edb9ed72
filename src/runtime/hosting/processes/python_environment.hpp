// PythonEnvironment: a virtual environment with the packages in a service's requirements.txt. Its folder is
// named by a digest of all that pip reads, so that services with the same requirements share one.
//
// That digest includes the size and time of the interpreter's file. After an update of Python, the new name becomes a link to
// the previous environment if that still works (docs/adr/0079-restarts-keep-what-still-works.md).
//
// Threads: any; used on the pool.
#pragma once

#include <chrono>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "hosting/compiling/compile_command.hpp"
#include "hosting/processes/pip_inputs.hpp"

namespace p2p {

struct PythonEnvironment {
  static constexpr std::chrono::minutes setup_timeout{
      10};  ///< time limit for creating it, or for waiting while another node does

  std::string folder;
  std::string
      latest;  ///< a link to the last environment for these requirements, whatever the interpreter's file was
  std::vector<std::string> names;   ///< of `folder` and `latest` in the folder of all environments
  bool may_be_reused = false;       ///< the commands may find that nothing has to be installed
  std::vector<Arguments> commands;  ///< the commands that create it
  std::set<std::string> variables;  ///< of the node's environment, besides those that pip always gets

  [[nodiscard]] std::string python() const { return folder + "/bin/python"; }
  /// Whether it is complete and has its interpreter. Also keeps a sweep from removing it just now.
  [[nodiscard]] bool ready() const;
};

/// None when no packages are asked for. `inputs`: what else pip reads; `root`: folder for all environments;
/// `directory`: folder of the service, in which pip runs. If it has a folder `wheels`, packages are installed from
/// there instead of the network.
[[nodiscard]] std::optional<PythonEnvironment> environment_for(
    std::string_view requirements, const PipInputs& inputs, const std::string& python,
    const std::string& path, const std::string& directory, const std::string& root);

/// The same under the service's own account. `folder` is relative to the account's cache folder. The single command runs
/// in the unit's copy of the service, with the cache folder as HOME, and ends at once if the environment is complete.
[[nodiscard]] std::optional<PythonEnvironment> account_environment_for(std::string_view requirements,
                                                                       PipInputs inputs,
                                                                       const std::string& python,
                                                                       const std::string& path,
                                                                       const std::string& directory);

/// "NAME=value" for pip: what it needs to find the user's pip.conf, .netrc, proxies and certificates, and the
/// variables that requirements.txt names. `node`: the node's environment.
[[nodiscard]] std::vector<std::string> variables_for_pip(
    const std::map<std::string, std::string, std::less<>>& node, const std::set<std::string>& named);

}  // namespace p2p
