#include "shell/shell_task.hpp"

#include <sys/stat.h>

#include "shell/running_shell.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds first_message_time{30};
constexpr std::size_t max_term_size = 64;

Result<std::string> read_term(const Value& term) {
  const auto is_allowed = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || std::string_view("-_.+").contains(c);
  };
  if (term.is_null()) return std::string();
  if (term.is_string() && term.as_string().size() <= max_term_size &&
      std::ranges::all_of(term.as_string(), is_allowed))
    return term.as_string();
  return fail(
      Errc::invalid_params,
      "your environment variable TERM is not a valid terminal type; set it to one such as xterm-256color");
}

/// Nothing runs before the client's first message, so a client that never arrives leaves no shell behind.
Result<ShellProcess> start_shell(TaskContext& task, Recorder& recorder) {
  task.channel.set_timeout(first_message_time);
  const Result<Value> hello = task.channel.receive_message();
  if (!hello) return fail(hello.error());
  const Result<std::string> term = read_term((*hello)["term"]);
  if (!term) return fail(term.error());
  const TerminalSize size = read_terminal_size(*hello).value_or(TerminalSize{});
  const std::string title = task.service ? "shell --in " + task.service->name : "";
  if (auto started = recorder.start(size, *term, title); !started)
    return fail(Errc::unavailable,
                "no shell was started, because it cannot be recorded: " + started.error().message());
  if (task.service) ::umask(task.command_umask);
  return ShellProcess::start(task.user, *term, size, !task.service);
}

std::string warning_of_service(const TaskContext& task) {
  constexpr std::string_view prefix = "P2P_WARNING=";
  for (const std::string& variable : task.user.environment)
    if (task.service && variable.starts_with(prefix)) return variable.substr(prefix.size());
  return {};
}

}  // namespace

int serve_shell(TaskContext& task) {
  if (task.descriptors.size() != 2) return 1;
  const BlockedSignals signals({SIGCHLD, SIGTERM, SIGHUP, SIGINT});
  Recorder recorder(std::move(task.descriptors[1]), task.clock);
  std::optional<Leftovers> leftovers;
  if (task.service) leftovers.emplace(*task.service);
  Result<ShellProcess> process = start_shell(task, recorder);
  if (!process) {
    (void)task.channel.send_error(process.error());
    return 1;
  }
  RunningShell shell({.id = task.params["id"].as_string(),
                      .process = *process,
                      .recorder = recorder,
                      .listener = std::move(task.descriptors[0]),
                      .signals = signals,
                      .clock = task.clock,
                      .service = task.service ? &*task.service : nullptr,
                      .leftovers = leftovers ? &*leftovers : nullptr});
  shell.run(std::move(task.channel), warning_of_service(task));
  return 0;
}

}  // namespace p2p
