#include "runner/program_command.hpp"

#include <filesystem>
#include <ranges>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/unique_fd.hpp"
#include "base/processes/process_limits.hpp"
#include "base/processes/spawn.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

/// Replaces each of these variables with the path of its file.
Result<void> write_secret_files(const std::vector<std::string>& names, const std::string& folder,
                                ProgramVariables& variables) {
  if (!names.empty() && ::mkdir(folder.c_str(), S_IRWXU) != 0) return system_failure(folder, "mkdir");
  for (auto& [name, value] : variables) {
    if (std::ranges::find(names, name) == names.end()) continue;
    const std::string path = folder + '/' + name;
    const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR));
    if (!file) return system_failure(path, "open");
    if (auto written = write_all(file.get(), value, path); !written) return written;
    value = path;
  }
  return {};
}

/// An IPv6 address needs brackets before a port, and one service.toml must suit all nodes.
std::string with_bracketed_host(std::string text) {
  constexpr std::string_view plain = "${HOST}:";
  for (std::size_t at = text.find(plain); at != text.npos; at = text.find(plain, at + 1))
    if (at == 0 || text[at - 1] != '$') text.replace(at, plain.size(), "[${HOST}]:");
  return text;
}

std::string expand_for(const ProgramOrder& order, const std::string& text, const ProgramVariables& values) {
  return expand_variables(order.host.contains(':') ? with_bracketed_host(text) : text, values);
}

Result<std::string> locate_program(const std::string& name, const std::filesystem::path& directory,
                                   const std::string& search_path) {
  if (name.contains('/')) return (directory / name).string();
  std::error_code ignored;
  for (const auto folder : std::views::split(search_path, ':'))
    if (const auto path = directory / std::string_view(folder) / name;
        is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0)
      return path.string();
  return fail(Errc::not_found, "program '" + name + "' not found in " + search_path +
                                   (is_regular_file(directory / name, ignored)
                                        ? "; write ./" + name + " for the file in the service's folder"
                                        : "; install it on this machine, or correct program.run"));
}

/// Empty if nothing is known against it. The kernel would report a missing interpreter as a missing program.
std::string why_not_runnable(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0) return system_error_text(errno);
  if (::access(path.c_str(), X_OK) != 0) return "permission denied; make it executable with chmod +x";
  const std::string head = read_text(path, 256), line = head.substr(0, head.find('\n'));
  if (!line.starts_with("#!")) return {};
  if (line.ends_with('\r')) return "it has Windows line ends; convert them";
  const std::string_view words = trimmed(std::string_view(line).substr(2));
  const std::string interpreter(words.substr(0, words.find_first_of(" \t")));
  if (!interpreter.starts_with('/') || ::access(interpreter.c_str(), F_OK) == 0) return {};
  return "its interpreter " + interpreter + " is missing; install it on this machine";
}

std::string spawn_failure_text(const SpawnFailure& failure) {
  switch (failure.step == SpawnFailure::Step::exec ? failure.number : 0) {
    case ENOEXEC: return "it is not a program for this machine; a script must begin with a #! line";
    case E2BIG: return "an argument or variable is too long; pass it with program.secret_files";
    case ENOENT: return "its dynamic loader is missing; build it for this system";
    default: return system_error_text(failure.number);
  }
}

}  // namespace

ProgramVariables ProgramPlace::variables() const {
  ProgramVariables all;
  for (const std::string& line : environment)
    if (const std::size_t sign = line.find('='); sign != line.npos)
      all[line.substr(0, sign)] = line.substr(sign + 1);
  return all;
}

void ProgramPlace::remove_secrets() const {
  std::error_code ignored;  // the enclosing folder is removed later
  std::filesystem::remove_all(secrets_folder, ignored);
}

Result<ProgramVariables> prepare_variables(const ProgramOrder& order, const ProgramPlace& place,
                                           const std::string& data_dir) {
  ProgramVariables values = order.variables;
  if (auto written = write_secret_files(order.settings.secret_files, place.secrets_folder, values); !written)
    return fail(written.error());
  values.merge(place.variables());
  values.erase("P2P_TOKEN");
  values.insert({{"PYTHONUNBUFFERED", "1"}, {"PATH", "/usr/local/bin:/usr/bin:/bin"}});
  values["HOST"] = order.host;
  values["DATA_DIR"] = data_dir;
  if (order.port != 0) values["PORT"] = std::to_string(order.port);
  ProgramVariables own;
  for (const auto& [name, text] : order.settings.env) own[name] = expand_for(order, text, values);
  for (const auto& [name, value] : own) values[name] = value;
  for (const auto& [name, value] : values)
    if (value.contains('\0'))
      return fail(Errc::invalid_params,
                  name + ": contains a NUL character; pass it with program.secret_files");
  return values;
}

Result<ProgramCommand> prepare_command(const ProgramOrder& order, const ProgramPlace& place,
                                       const std::string& data_dir) {
  const Result<ProgramVariables> values = prepare_variables(order, place, data_dir);
  if (!values) return fail(values.error());
  ProgramCommand command{.directory = place.directory};
  for (const std::string& text : order.settings.run) command.run.push_back(expand_for(order, text, *values));
  for (const std::string& text : order.settings.check_command)
    command.check.push_back(expand_for(order, text, *values));
  for (const auto& [name, value] : *values) command.environment.push_back(name + '=' + value);
  const Result<std::string> path = locate_program(command.run.front(), place.directory, values->at("PATH"));
  if (!path) return fail(path.error());
  if (const std::string why = why_not_runnable(*path); !why.empty())
    return fail(Errc::unavailable, "cannot run " + command.run.front() + ": " + why);
  command.program = *path;
  return command;
}

Result<pid_t> start_program(const ProgramCommand& command, int output, int errors) {
  const auto end_with_runner = [runner = ::getpid()] {
    return ::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::getppid() == runner;
  };
  const auto pid = spawn_program({.program = command.program,
                                  .arguments = command.run,
                                  .environment = command.environment,
                                  .streams = {-1, output, errors},
                                  .directory = command.directory,
                                  .prepare = end_with_runner});
  if (pid) return *pid;
  return fail(Errc::unavailable,
              "cannot run " + command.run.front() + ": " + spawn_failure_text(pid.error()));
}

}  // namespace p2p
