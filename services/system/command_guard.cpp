#include "command_guard.hpp"

#include <cerrno>

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "spawned_process.hpp"

namespace system_service {
namespace {

/// Each line is the complete list, so that a restarted guard needs no history.
constexpr const char* script =
    "while read -r line; do groups=$line; done; for group in $groups; do kill -s KILL -- \"-$group\"; done";
constexpr int exit_wait_ms = 2000;  // it exits at once when its input closes; if it is stopped, it is killed

}  // namespace

CommandGuard::~CommandGuard() { end(); }

int CommandGuard::ensure_running() {
  const std::lock_guard lock(mutex_);
  if (socket_ && send_groups()) return 0;
  return start();
}

void CommandGuard::watch(pid_t group) {
  const std::lock_guard lock(mutex_);
  groups_.insert(group);
  send_or_restart();
}

void CommandGuard::forget(pid_t group) {
  const std::lock_guard lock(mutex_);
  groups_.erase(group);
  send_or_restart();
}

pid_t CommandGuard::pid() const {
  const std::lock_guard lock(mutex_);
  return pid_;
}

int CommandGuard::start() {
  if (process_) ::kill(pid_, SIGKILL);  // otherwise it would take the closed connection for the node's end
  end();
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return errno;
  Descriptor own_end(ends[0]), guard_end(ends[1]);
  auto guard = spawn_reader({"/bin/sh", "-c", script, "p2p_admin-command-guard"}, guard_end, environment_);
  if (!guard) return guard.error();
  pid_ = guard->pid;
  process_ = std::move(guard->process);
  socket_ = std::move(own_end);
  return send_groups() ? 0 : EPIPE;
}

bool CommandGuard::send_groups() const {
  std::string text;
  for (const pid_t group : groups_) text += std::to_string(group) + ' ';
  text += '\n';
  const ssize_t sent = ::send(socket_.get(), text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  return sent == static_cast<ssize_t>(text.size());
}

void CommandGuard::send_or_restart() {
  // commands continue without a guard: the node is still there to end them
  if (!socket_ || !send_groups()) (void)start();
}

void CommandGuard::end() {
  if (!process_) return;
  socket_.reset();
  pollfd watched{process_.get(), POLLIN, 0};
  if (::poll(&watched, 1, exit_wait_ms) <= 0) ::kill(pid_, SIGKILL);
  siginfo_t info{};
  (void)::waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED);
  process_.reset();
  pid_ = -1;
}

}  // namespace system_service
