#include "exec/exec_process.hpp"

#include <cerrno>

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/processes/spawn.hpp"

namespace p2p {

Result<ExecProcess> ExecProcess::start(const std::string& command_line, const LoginUser& user) {
  ExecProcess process;
  std::array<UniqueFd, 3> its_streams;
  for (std::size_t number = 0; number < its_streams.size(); ++number) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure("the command", "creating a pipe");
    UniqueFd& ours = number == 0 ? process.input : process.outputs[number - 1];
    ours.reset(ends[number == 0 ? 1 : 0]);
    its_streams[number].reset(ends[number == 0 ? 0 : 1]);
    (void)::fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  }
  if (::chdir(user.home.c_str()) != 0) (void)!::chdir("/");
  const auto pid =
      spawn_program({.arguments = {"/bin/sh", "-c", command_line},
                     .environment = user.environment,
                     .streams = {its_streams[0].get(), its_streams[1].get(), its_streams[2].get()},
                     .keeps_descriptors = true,
                     .prepare = [&] { return apply_limits(user.limits); }});
  (void)!::chdir("/");  // so that a waiting task does not keep a file system busy
  if (!pid) {
    errno = pid.error().number;
    return system_failure("/bin/sh", "starting");
  }
  process.pid_ = *pid;
  return process;
}

std::optional<int> ExecProcess::exit_status() {
  if (int status = 0; !status_ && ::waitpid(pid_, &status, WNOHANG) == pid_)
    status_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return status_;
}

void ExecProcess::kill() const {
  if (!status_) (void)::kill(-pid_, SIGKILL);
}

}  // namespace p2p
