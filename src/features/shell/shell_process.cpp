#include "shell/shell_process.hpp"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/processes/spawn.hpp"

namespace p2p {
namespace {

/// Accounts of services have a shell that refuses logins. An admin can run commands under them anyway.
std::string interactive_shell(const LoginUser& user) {
  if (!user.shell.ends_with("/nologin") && !user.shell.ends_with("/false")) return user.shell;
  return ::access("/bin/bash", X_OK) == 0 ? "/bin/bash" : "/bin/sh";
}

/// A shell that cannot be run is reported as in a login: with a message in its output and exit status 127.
/// One that is no login keeps our folder, and does not read /etc/profile, which would replace PATH.
Result<pid_t> spawn_shell(const LoginUser& user, const std::string& term, bool is_login, int input,
                          int output) {
  const std::string shell = interactive_shell(user);
  const std::string name = (is_login ? "-" : "") + shell.substr(shell.rfind('/') + 1);
  SpawnSpec spec{.program = shell,
                 .arguments = {name},
                 .environment = user.environment,
                 .streams = {input, output, output},
                 .keeps_descriptors = true,
                 .keeps_failed_child = true};
  apply_assignments("SHELL=" + shell + (term.empty() ? "" : "\nTERM=" + term), spec.environment);
  const std::string no_home = "cannot enter the home directory " + user.home + "; starting in /\n";
  spec.prepare = [&] {
    if (!term.empty()) (void)::ioctl(STDIN_FILENO, TIOCSCTTY, 0);
    if (is_login && ::chdir(user.home.c_str()) != 0 && !term.empty())
      (void)!::write(STDERR_FILENO, no_home.data(), no_home.size());
    return apply_limits(user.limits);
  };
  const auto pid = spawn_program(spec);
  if (pid) return *pid;
  errno = pid.error().number;
  if (pid.error().child == 0) return system_failure("shell", "fork");
  (void)write_all(output, system_failure(shell, "starting").error().message() + '\n', {});
  return pid.error().child;
}

Result<void> open_pipe(UniqueFd& reading, UniqueFd& writing) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure("shell", "creating a pipe");
  reading.reset(ends[0]);
  writing.reset(ends[1]);
  return {};
}

/// False when none was left. Zombies count as well, so the caller limits the rounds.
bool kill_members(pid_t session) {
  bool has_found = false;
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc", error), end; !error && at != end;
       at.increment(error)) {
    const auto pid = static_cast<pid_t>(std::strtol(at->path().filename().c_str(), nullptr, 10));
    if (pid > 0 && pid != session && ::getsid(pid) == session) has_found |= ::kill(pid, SIGKILL) == 0;
  }
  return has_found;
}

}  // namespace

Result<ShellProcess> ShellProcess::start(const LoginUser& user, const std::string& term, TerminalSize size,
                                         bool is_login) {
  ShellProcess shell;
  UniqueFd its_input, its_output;
  Result<void> opened = term.empty() ? open_pipe(its_input, shell.input_) : shell.open_terminal(size);
  if (opened && term.empty()) opened = open_pipe(shell.output_, its_output);
  if (!opened) return fail(opened.error());
  for (const int fd : {shell.input(), shell.output()}) (void)::fcntl(fd, F_SETFL, O_NONBLOCK);
  const int terminal = shell.terminal_.get();
  const Result<pid_t> pid = term.empty()
                                ? spawn_shell(user, term, is_login, its_input.get(), its_output.get())
                                : spawn_shell(user, term, is_login, terminal, terminal);
  if (!pid) return fail(pid.error());
  shell.pid_ = *pid;
  return shell;
}

Result<void> ShellProcess::open_terminal(TerminalSize size) {
  int ours = -1, theirs = -1;
  if (::openpty(&ours, &theirs, nullptr, nullptr, nullptr) != 0)
    return system_failure("shell", "opening a terminal");
  output_.reset(ours);
  terminal_.reset(theirs);
  input_.reset(::dup(ours));
  if (!input_) return system_failure("shell", "opening a terminal");
  for (const int fd : {input(), ours, theirs}) (void)::fcntl(fd, F_SETFD, FD_CLOEXEC);
  termios modes{};
  if (::tcgetattr(theirs, &modes) == 0) {
    modes.c_iflag |= IUTF8;  // so that backspace erases a whole character
    (void)::tcsetattr(theirs, TCSANOW, &modes);
  }
  resize(size);
  return {};
}

void ShellProcess::close_input() {
  if (!terminal_) input_.reset();
}

void ShellProcess::resize(TerminalSize size) const {
  const winsize window{size.rows, size.columns, 0, 0};
  if (terminal_) (void)::ioctl(output(), TIOCSWINSZ, &window);
}

std::optional<int> ShellProcess::exit_status() const {
  siginfo_t ended{};
  if (::waitid(P_PID, static_cast<id_t>(pid_), &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
    return std::nullopt;
  return ended.si_code == CLD_EXITED ? ended.si_status : 128 + ended.si_status;
}

void ShellProcess::hang_up() {
  if (!terminal_ && !exit_status()) (void)::kill(-pid_, SIGHUP);
  input_.reset();
  output_.reset();
  terminal_.reset();
}

void ShellProcess::kill_shell() const { (void)::kill(pid_, SIGKILL); }

void ShellProcess::kill_session() const {
  constexpr int max_rounds = 20;  // processes may fork while they are listed
  kill_shell();
  for (int round = 0; round < max_rounds; ++round)
    if (!kill_members(pid_)) break;
}

}  // namespace p2p
