#include "command_guard.hpp"

#include <cerrno>
#include <charconv>
#include <string_view>

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "spawned_process.hpp"

namespace system_service {
namespace {

/// The line "812 812" adds that group, and "812" removes it.
constexpr const char* script =
    "groups=; while read -r changed kept; do "
    "for group in $groups; do [ $group = $changed ] || kept=\"$kept $group\"; done; groups=$kept; done; "
    "for group in $groups; do kill -s KILL -- \"-$group\"; done";
constexpr int exit_wait_ms = 2000;  // it exits at once when its input closes; if it is stopped, it is killed

bool send_to_guard(const Descriptor& socket, std::string_view text) {
  return ::send(socket.get(), text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT) == std::ssize(text);
}

/// Does not allocate.
bool add_to_guard(const Descriptor& socket, pid_t group) {
  constexpr int most_digits = 11;
  char line[2 * (most_digits + 1)];
  char* end = line;
  for (const char after : {' ', '\n'}) {
    end = std::to_chars(end, end + most_digits, group).ptr;
    *end++ = after;
  }
  return send_to_guard(socket, {line, end});
}

}  // namespace

CommandGuard::~CommandGuard() { end(); }

int CommandGuard::ensure_running() {
  const std::lock_guard lock(mutex_);
  if (send_to_guard(socket_, "")) return 0;
  return start();
}

Descriptor CommandGuard::connection() const {
  const std::lock_guard lock(mutex_);
  return Descriptor(::fcntl(socket_.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
}

bool CommandGuard::announce_self(const Descriptor& connection) {
  return add_to_guard(connection, ::getpid());
}

void CommandGuard::watch(pid_t group, pid_t announced_to) {
  const std::lock_guard lock(mutex_);
  groups_.insert(group);
  if (announced_to == pid_ && send_to_guard(socket_, "")) return;
  // If no guard starts, commands continue: the node is still there to end them.
  if (!add_to_guard(socket_, group)) (void)start();
}

void CommandGuard::forget(pid_t group) {
  const std::lock_guard lock(mutex_);
  groups_.erase(group);
  if (!send_to_guard(socket_, std::to_string(group) + '\n')) (void)start();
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
  for (const pid_t group : groups_)
    if (!add_to_guard(socket_, group)) return EPIPE;
  return 0;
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
