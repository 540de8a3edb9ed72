#include "channel/task.hpp"

#include <algorithm>
#include <cstdio>

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "channel/sockets.hpp"

namespace p2p {
namespace {

/// The node waits only for the first process, so that it never has to reap a task.
Result<void> continue_in_background() {
  const pid_t child = ::fork();
  if (child < 0) return system_failure("task", "fork");
  if (child > 0) ::_exit(0);
  (void)::setsid();
  return ::chdir("/") == 0 ? Result<void>() : system_failure("/", "chdir");
}

void leave_standard_streams() {
  const UniqueFd nothing(::open("/dev/null", O_RDWR | O_CLOEXEC));
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) (void)::dup2(nothing.get(), fd);
  (void)::prctl(PR_SET_NAME, "p2p_task");  // so that `pkill p2p_admin` ends only nodes
}

Result<void> prepare_task(TaskContext& task, const std::string& word, bool is_login) {
  const bool is_in_service = word == in_service_flag;
  const std::string account = is_in_service ? std::string() : word;
  if (is_in_service)
    (void)::prctl(PR_SET_DUMPABLE, 0);  // before it gets the node's descriptors
  else if (auto detached = continue_in_background(); !detached)
    return detached;
  leave_standard_streams();
  if (const mode_t inherited = ::umask(022); account.empty()) task.command_umask = inherited;
  auto descriptors = receive_descriptors(task.channel.fd());
  if (!descriptors) return fail(descriptors.error());
  task.descriptors = *std::move(descriptors);
  Result<Value> params = task.channel.receive_message();
  if (!params) return fail(params.error());
  task.params = *std::move(params);
  Result<LoginUser> user = become_user(account, is_login);
  if (!user) return fail(user.error());
  task.user = *std::move(user);
  // Other processes of the account must not read its memory or take its descriptors.
  (void)::prctl(PR_SET_DUMPABLE, 0);
  if (!is_in_service) return {};
  Result<ServiceEnvironment> service = enter_service(task.user);
  if (!service) return fail(service.error());
  task.service = *std::move(service);
  return {};
}

}  // namespace

int run_task(std::span<const std::string> words, std::span<const TaskKind> kinds, const Clock& clock) {
  struct stat input{};
  if (words.empty() || words.size() > 2 || ::fstat(STDIN_FILENO, &input) != 0 || !S_ISSOCK(input.st_mode)) {
    std::fputs(
        "error: --task is for processes that a node starts; do not use it yourself (see p2p_admin --help)\n",
        stderr);
    return 2;
  }
  TaskContext task{
      Channel(UniqueFd(::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1))), {}, {}, {}, clock};
  const auto kind = std::ranges::find(kinds, words[0], &TaskKind::name);
  Result<void> prepared =
      prepare_task(task, words.size() == 2 ? words[1] : std::string(), kind != kinds.end() && kind->is_login);
  if (prepared && kind == kinds.end())
    prepared =
        fail(Errc::unavailable, "the installed program has no task " + words[0] + "; restart the node");
  if (!prepared) {
    (void)task.channel.send_error(prepared.error());
    return 1;
  }
  // The task waits for the node's confirmation, so that it never runs after the node has reported a timeout.
  if (!task.channel.send(Value::object()) || !task.channel.receive_message()) return 1;
  return kind->serve(task);
}

}  // namespace p2p
