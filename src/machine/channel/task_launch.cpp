#include "channel/task_launch.hpp"

#include <filesystem>
#include <vector>

#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/processes/spawn.hpp"
#include "channel/sockets.hpp"
#include "channel/task.hpp"
#include "net/processes/child_exit.hpp"

namespace p2p {
namespace {

constexpr const char* root_socket = "/run/p2p-admin-root.sock";
constexpr int no_helper =
    125;  // the exit status of p2p_as_root when the helper is off, refuses it or is killed
constexpr std::chrono::milliseconds launch_step_time{10'000};

Error root_is_off(const std::string& user) {
  return {Errc::forbidden, "--as " + user +
                               ": the root socket is off on this machine; enable it there with `systemctl "
                               "enable --now p2p-admin-root.socket`"};
}

/// ChildProcess cannot serve here: it kills what its child leaves behind, and gives it no input.
Result<pid_t> spawn_with_input(std::vector<std::string> words, int input) {
  const SpawnSpec spec{.arguments = std::move(words), .streams = {input, -1, -1}, .directory = "/"};
  const auto pid = spawn_program(spec);
  if (pid) return *pid;
  errno = pid.error().number;
  return system_failure(spec.arguments[0], "starting");
}

/// Runs the first process of a task, which forks and ends. Returns its exit status.
Result<int> run_first_process(std::vector<std::string> words, int input) {
  const Result<pid_t> pid = spawn_with_input(std::move(words), input);
  if (!pid) return fail(pid.error());
  const UniqueFd process(open_child_exit(*pid));
  pollfd ended{process.get(), POLLIN, 0};
  const bool is_late = process && ::poll(&ended, 1, static_cast<int>(launch_step_time.count())) == 0;
  if (is_late) ::kill(*pid, SIGKILL);
  int status = 0;
  if (::waitpid(*pid, &status, 0) < 0) return system_failure("task", "waiting for its start");
  if (is_late)
    return fail(Errc::unavailable,
                "the node's process for this request did not start within 10 s and was killed; check the "
                "load on the node's machine, and try again");
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/// A node that runs as root still prefers the helper, whose unit is not stopped together with the node's.
Result<int> run_as_user(const std::string& program, const TaskRequest& request, int input) {
  std::vector<std::string> words{program, std::string(task_verb), request.kind};
  if (request.user.empty()) return run_first_process(std::move(words), input);
  if (!can_switch_account()) return fail(root_is_off(request.user));
  words.push_back(request.user);
  if (::geteuid() != 0 || ::access(root_socket, F_OK) == 0) {
    std::vector<std::string> through_helper = words;
    through_helper.insert(through_helper.begin(),
                          std::filesystem::path(program).replace_filename("p2p_as_root"));
    if (Result<int> status = run_first_process(std::move(through_helper), input); status != no_helper)
      return status;
    if (::geteuid() != 0)
      return fail(Errc::unavailable, "--as " + request.user +
                                         ": the root helper refused the request or was stopped; see "
                                         "`journalctl -u 'p2p-admin-root*'` on the machine");
  }
  return run_first_process(std::move(words), input);
}

/// The task sends nothing more until the last message, so no byte is left in the channel's buffer.
Result<void> hand_over(int socket, const TaskRequest& request) {
  if (auto sent = send_descriptors(socket, request.descriptors); !sent) return sent;
  Channel channel(UniqueFd(::fcntl(socket, F_DUPFD_CLOEXEC, 0)));
  channel.set_timeout(launch_step_time);
  if (auto sent = channel.send(request.params); !sent) return sent;
  if (const Result<Value> ready = channel.receive_message(); !ready) return fail(ready.error());
  return channel.send(Value::object());
}

}  // namespace

bool can_switch_account() { return ::geteuid() == 0 || ::access(root_socket, F_OK) == 0; }

/// The node's own account can read its keys and reach the root socket, under whatever name.
Result<void> check_task_account(const std::string& user, bool is_by_rule) {
  constexpr std::size_t max_entry_bytes = std::size_t{64} << 10;
  std::vector<char> buffer(max_entry_bytes);
  passwd entry{}, *found = nullptr;
  errno = ::getpwnam_r(user.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found == nullptr && errno != 0 && errno != ENOENT)
    return system_failure("--as " + user, "looking up the account");
  if (found == nullptr)
    return fail(Errc::invalid_params, "--as " + user + ": the machine has no such account");
  if (!is_by_rule || entry.pw_uid != ::geteuid()) return {};
  return fail(Errc::forbidden, "--as " + user +
                                   ": the node itself runs under this account, which no rule can allow; ask "
                                   "an administrator for a rule with another account");
}

Result<UniqueFd> launch_task(const std::string& program, const TaskRequest& request) {
  if (!request.user.empty() && !is_account_name(request.user))
    return fail(Errc::invalid_params, "--as: expected the name of a Unix account, such as root");
  if (auto checked = request.is_by_rule ? check_task_account(request.user, true) : Result<void>(); !checked)
    return fail(checked.error());
  auto ends = socket_pair();
  if (!ends) return fail(ends.error());
  const Result<int> status = run_as_user(program, request, ends->second.get());
  ends->second.reset();
  if (!status) return fail(status.error());
  if (*status != 0)
    return fail(Errc::unavailable, "the process for this request exited with status " +
                                       std::to_string(*status) +
                                       " at its start; see `journalctl -u 'p2p-admin*'` on the machine");
  return greet_task(std::move(ends->first), request);
}

Result<UniqueFd> greet_task(UniqueFd socket, const TaskRequest& request) {
  const Result<void> ready = hand_over(socket.get(), request);
  if (ready) return socket;
  // These two codes would say that the request may have had its effect.
  if (ready.error().code() != Errc::node_unreachable && ready.error().code() != Errc::timeout)
    return fail(ready.error());
  return fail(Errc::unavailable, "the process for this request did not start: " + ready.error().message());
}

}  // namespace p2p
