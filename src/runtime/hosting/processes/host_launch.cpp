#include "hosting/processes/host_launch.hpp"

#include <filesystem>
#include <system_error>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "hosting/accounts/account_package.hpp"
#include "hosting/compiling/compile_command.hpp"
#include "hosting/folder/snapshot.hpp"

namespace p2p {
namespace {

/// Like `python -m service_framework`, but without the service's folder in sys.path, where a file such as
/// queue.py would hide the standard library's module.
constexpr const char* run_framework =
    "import sys; del sys.path[0]; import runpy; runpy.run_module('service_framework', run_name='__main__', "
    "alter_sys=True)";

/// Deletes the copy of a library when it is no longer needed for starts.
class OwnedFile {
 public:
  explicit OwnedFile(std::string path) : path_(std::move(path)) {}
  OwnedFile(const OwnedFile&) = delete;
  OwnedFile& operator=(const OwnedFile&) = delete;
  ~OwnedFile() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove(path_, ignored);
  }

 private:
  std::string path_;
};

std::vector<std::string> command_of(const HostPaths& paths, ServiceSource::Kind kind, const std::string& runs,
                                    const ProcessSettings& process) {
  if (kind == ServiceSource::Kind::command) return process.command;
  if (kind == ServiceSource::Kind::program)
    return {std::filesystem::path(paths.program).replace_filename("p2p_runner"), "--program"};
  if (kind == ServiceSource::Kind::python) return {runs, "-s", "-c", run_framework};
  if (kind == ServiceSource::Kind::nodejs)
    return {process.nodejs, std::filesystem::path(paths.python_sdk).replace_filename("node/dist/main.js")};
  return {paths.program, runs};
}

void prefix_search_path(std::vector<std::string>& environment, const std::string& prefix) {
  constexpr std::string_view start = "PATH=";
  for (std::string& variable : environment)
    if (variable.starts_with(start)) variable.insert(start.size(), prefix);
}

void replace_private_file(const std::string& path, const std::string& text) {
  std::error_code ignored;
  const std::string draft = path + ".new";
  std::filesystem::remove(draft, ignored);
  if (write_private(draft, text)) std::filesystem::rename(draft, path, ignored);
}

constexpr std::string_view manual_script = R"(#!/bin/sh
# Arguments are put before the command, as in: gdb --args
if [ ! -S {socket} ]; then   # the node writes this file again when it expects the next process
  export P2P_WAITED=$((P2P_WAITED + 1))
  [ "$P2P_WAITED" != 1 ] || echo "waiting for the node" >&2
  [ "$P2P_WAITED" -le 120 ] || {{ echo "the node expects no process for this service; see p2p_admin services" >&2; exit 1; }}
  sleep 1
  exec sh "$0" "$@"
fi
export {variables}
cd {directory} && exec "$@" {command}
)";

/// For starting the host by hand, for example in a debugger: a script, and a file with the variables for an IDE.
void write_manual(const HostLaunch& launch) {
  std::vector<std::string> variables{"P2P_TOKEN=" + launch.token};
  variables.insert(variables.end(), launch.environment.begin(), launch.environment.end());
  std::vector<std::string> command = launch.argv;
  command.insert(command.end(), {launch.directory, launch.socket});
  const std::string directory = shell_line({launch.directory});
  replace_private_file(
      launch.manual_stem + ".sh",
      fmt::format(manual_script, fmt::arg("socket", shell_line({launch.socket})),
                  fmt::arg("variables", shell_line(variables)), fmt::arg("directory", directory),
                  fmt::arg("command", shell_line(command))));
  replace_private_file(
      launch.manual_stem + ".env",
      fmt::format("{}\n# cd {} && {}\n", fmt::join(variables, "\n"), directory, shell_line(command)));
}

}  // namespace

std::vector<std::string> environment_of(const HostPaths& paths, ServiceSource::Kind kind,
                                        const ProcessSettings& process) {
  std::vector<std::string> names{"HOME", "LANG", "TZ"};
  names.insert(names.end(), process.env.begin(), process.env.end());
  std::vector<std::string> environment{"PATH=" + paths.path()};
  for (const std::string& name : names)
    if (const auto found = paths.variables.find(name); found != paths.variables.end())
      environment.push_back(name + '=' + found->second);
  if (kind == ServiceSource::Kind::python) environment.push_back("PYTHONPATH=" + paths.python_sdk);
  if (process.program && process.program->endpoints_signal != 0)
    environment.push_back("ENDPOINTS_DIR=" + paths.endpoints_dir);
  return environment;
}

HostInstance::Launcher make_launcher(const HostPaths& paths, const std::string& services_dir,
                                     const std::string& folder, ServiceSource::Kind kind,
                                     const std::string& program, const ServiceSettings& settings,
                                     std::shared_ptr<ProcessFence> fence) {
  HostLaunch launch;
  std::error_code error;
  launch.folder = folder;
  launch.leftovers = paths.leftovers;
  launch.ports = paths.ports.get();
  launch.stopping_units = paths.stopping_units;
  launch.watch = paths.watch;
  // Without links: after one on the way was switched to a new release, the old process goes on importing the
  // modules of its own one.
  const std::string directory = services_dir + '/' + folder;
  launch.directory = std::filesystem::canonical(directory, error).string();
  if (error) launch.directory = std::filesystem::absolute(directory, error).lexically_normal().string();
  launch.argv = command_of(paths, kind, program, settings.process);
  launch.environment = environment_of(paths, kind, settings.process);
  launch.program = settings.process.program;
  if (launch.program && !program.empty()) prefix_search_path(launch.environment, program + "/bin:");
  launch.limits = settings.process.limits;
  launch.start_timeout = settings.start;
  launch.node = paths.node;
  launch.role = settings.role;
  launch.is_isolated = settings.process.asks_for_account();
  launch.is_stateful = settings.stateful;
  launch.audit = paths.audit;
  launch.fence = std::move(fence);
  if (settings.process.manual) launch.manual_stem = paths.run_dir + '/' + folder;
  return [&paths, order = std::move(launch),
          file = std::make_shared<OwnedFile>(kind == ServiceSource::Kind::sources ? program : "")] {
    HostLaunch once = order;
    const std::uint64_t number = paths.random->next();
    once.token = fmt::format("{:016x}{:016x}", paths.random->next(), paths.random->next());
    once.socket = fmt::format("{}/{}-{:08x}.sock", paths.run_dir, once.folder, number & 0xffffffffU);
    // The kernel limits the length of the path. In /tmp the socket is still protected by its owner and the
    // token.
    if (once.socket.size() > OneShotUnixListener::max_path_length)
      once.socket = fmt::format("/tmp/p2p-{:016x}.sock", number);
    if (!once.manual_stem.empty()) write_manual(once);
    return once;
  };
}

AccountSpec in_service_folder(AccountSpec account) {
  account.complete = [name = account.service](ChildSpec& command, const AccountFolders& folders) {
    command.directory = folders.files + '/' + name;
  };
  return account;
}

AccountSpec as_host(AccountSpec account, ServiceSource::Kind kind, bool has_environment) {
  account.complete = [name = account.service, kind, has_environment](ChildSpec& command,
                                                                     const AccountFolders& folders) {
    command.directory = folders.files + '/' + name;
    if (has_environment && kind == ServiceSource::Kind::program)
      prefix_search_path(command.environment, folders.cache + '/');
    else if (has_environment)
      command.argv[0].insert(0, folders.cache + '/');
    if (kind == ServiceSource::Kind::sources)
      command.argv[1] = fmt::format("{}/{}/{}", folders.files, library_archive, library_name);
  };
  return account;
}

FailureReason start_failure_reason(const Error& error) {
  FailureReason reason{"start", error.message(), {}, 0, 0, {}};
  reason.set_location(error.detail());
  return reason;
}

std::string_view start_hint(ServiceSource::Kind kind, const Error& error) {
  if (error.detail()["message"].is_string()) return {};  // it has sent `failed`, so it knows the protocol
  if (kind == ServiceSource::Kind::nodejs && error.code() == Errc::not_found)
    return "; install Node.js 18.19 or later, or set `nodejs` in service.toml to its path";
  if (kind != ServiceSource::Kind::command) return {};
  if (error.code() != Errc::timeout && error.code() != Errc::unavailable) return {};
  return "; for an ordinary program, replace `command` with `run` in a [program] table";
}

}  // namespace p2p
