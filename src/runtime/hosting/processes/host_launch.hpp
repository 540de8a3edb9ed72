// How the process of a service is started: command and environment, with a new socket and token for each
// start.
//
// Threads: the main loop's.
#pragma once

#include <map>
#include <string>

#include "base/secrets/random.hpp"
#include "framework/service_settings.hpp"
#include "host/host_instance.hpp"
#include "hosting/environments/environment_holds.hpp"
#include "hosting/folder/service_source.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

inline constexpr const char* default_path = "/usr/local/bin:/usr/bin:/bin";

struct HostPaths {
  std::string run_dir;       ///< private; for sockets
  std::string python_sdk;    ///< folder with the Python package service_framework; `node` is beside it
  std::string environments;  ///< folder for virtual environments of Python services
  std::string program;       ///< path of p2p_service_host; p2p_runner is beside it
  std::map<std::string, std::string, std::less<>> variables{};  ///< the node's environment variables
  std::string endpoints_dir{};                                  ///< for programs with `endpoints_signal`
  Random* random = nullptr;
  CallAudit* audit = nullptr;
  LeftoverProcesses* leftovers = nullptr;
  std::shared_ptr<ProgramPorts> ports{};
  std::shared_ptr<StoppingUnits> stopping_units = std::make_shared<StoppingUnits>();
  std::shared_ptr<EnvironmentHolds> environment_holds = std::make_shared<EnvironmentHolds>();
  std::shared_ptr<ProcessWatch> watch = std::make_shared<ProcessWatch>();
  Value node = Value::object();  ///< role and port of the node, for its services

  [[nodiscard]] std::string path() const {
    const auto found = variables.find("PATH");
    return found == variables.end() ? default_path : found->second;
  }
};

/// The variables that a process gets from the node.
[[nodiscard]] std::vector<std::string> environment_of(const HostPaths& paths, ServiceSource::Kind kind,
                                                      const ProcessSettings& process);

/// `program`: for C++ the library, which is deleted together with the result; for Python the interpreter; for a
/// [program] the folder of its virtual environment, if any.
/// `paths` must outlive the result.
[[nodiscard]] HostInstance::Launcher make_launcher(const HostPaths& paths, const std::string& services_dir,
                                                   const std::string& folder, ServiceSource::Kind kind,
                                                   const std::string& program,
                                                   const ServiceSettings& settings,
                                                   std::shared_ptr<ProcessFence> fence = {});

/// Runs a command in the unit's copy of the service's folder.
[[nodiscard]] AccountSpec in_service_folder(AccountSpec account);
/// The same for the service itself. The command from `make_launcher` lacks the path of its library, and names
/// its virtual environment relative to the cache folder.
[[nodiscard]] AccountSpec as_host(AccountSpec account, ServiceSource::Kind kind, bool has_environment);

/// Converts the error of a failed start, with the file and line that the process has reported.
[[nodiscard]] FailureReason start_failure_reason(const Error& error);
/// What to append to that error if a `command` has ended or timed out before `hello`, or if Node.js is missing; otherwise empty.
[[nodiscard]] std::string_view start_hint(ServiceSource::Kind kind, const Error& error);

}  // namespace p2p
