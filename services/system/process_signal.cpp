#include "process_signal.hpp"

#include <cerrno>
#include <system_error>

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "net/processes/child_exit.hpp"
#include "proc_reader.hpp"

namespace system_service {
namespace {

using p2p::Errc;
using p2p::Error;
using p2p::Value;

Error no_process(std::int64_t pid) {
  return Error(Errc::method_failed, "there is no process " + std::to_string(pid),
               Value{{"hint", "list the processes again with the method system.list_processes"}});
}

Error failed(const std::string& what, std::int64_t pid, int number) {
  return Error(Errc::method_failed,
               what + " process " + std::to_string(pid) + ": " + std::generic_category().message(number));
}

}  // namespace

bool ProcessHandle::signal(int number) const {
  if (!process_ && has_ended()) return true;
  const long result = process_ ? ::syscall(__NR_pidfd_send_signal, process_.get(), number, nullptr, 0)
                               : ::kill(static_cast<pid_t>(pid_), number);
  if (result == 0) return false;
  if (errno == ESRCH) return true;
  if (errno == EPERM)
    throw Error(Errc::forbidden, "the node's user may not signal process " + std::to_string(pid_) + " (" +
                                     name_ + "): it belongs to another user");
  throw failed("cannot signal", pid_, errno);
}

bool ProcessHandle::has_ended() const {
  if (!process_) {
    const auto stat = parse_process_stat(read_text("/proc/" + std::to_string(pid_) + "/stat"));
    return !stat || stat->start_ticks != start_ticks_ || (stat->state == 'Z' && stat->threads <= 1);
  }
  pollfd watched{process_.get(), POLLIN, 0};
  return ::poll(&watched, 1, 0) > 0;
}

/// Opens the pidfd first, then reads the process's data, then checks that it still lives: so the data belongs
/// to the process behind the pidfd.
ProcessHandle open_process(const Processes& processes, const Machine& machine, std::int64_t pid,
                           const KillRules& rules, std::optional<double> expected_create_time) {
  Descriptor fd(static_cast<int>(::syscall(__NR_pidfd_open, static_cast<pid_t>(pid), 0)));
  if (!fd && (errno == ESRCH || errno == EINVAL)) throw no_process(pid);  // EINVAL: the id of a thread
  if (!fd && !p2p::lacks_pidfd(errno)) throw failed("cannot open", pid, errno);
  // kill() accepts the id of any thread, which would bypass the rules for its process.
  if (!fd && ::syscall(__NR_tgkill, pid, pid, 0) != 0 && errno != EPERM) throw no_process(pid);
  const auto stat = processes.stat(pid);
  const auto uid = processes.real_uid(pid);
  if (!stat || !uid) throw no_process(pid);
  ProcessHandle held(std::move(fd), *stat);
  if (held.has_ended()) throw no_process(pid);
  if (auto reason = signal_denial({*stat, *uid, create_time(*stat, machine)}, rules, expected_create_time))
    throw *std::move(reason);
  return held;
}

}  // namespace system_service
