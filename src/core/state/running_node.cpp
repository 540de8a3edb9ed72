#include "state/running_node.hpp"

// How it works: each node holds a shared lock on some bytes of the file `.running`, which stays empty. They
// begin at its process id * 65536, and their number is its port + 1: the lock itself says which node it is.
// Whoever replaces keys locks all bytes exclusively. The locks belong to the open file (F_OFD_SETLK): those of
// flock have no position, and those of F_SETLK end when the process closes any descriptor of the file.

#include <cerrno>
#include <chrono>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

constexpr off_t bytes_per_process = 65536;  // one for each port

struct flock lock_of_node(std::uint16_t port) {
  struct flock range{};
  range.l_type = F_RDLCK;
  range.l_whence = SEEK_SET;
  range.l_start = ::getpid() * bytes_per_process;
  range.l_len = port + 1;
  return range;
}

struct flock lock_of_all() {
  struct flock range{};  // from 0, without end
  range.l_type = F_WRLCK;
  range.l_whence = SEEK_SET;
  return range;
}

std::string node_with_lock(const struct flock& range) {
  const off_t port = range.l_len - 1;
  return (port == 0 ? "a node that is starting" : "the node at port " + std::to_string(port)) + " (pid " +
         std::to_string(range.l_start / bytes_per_process) + ")";
}

std::unexpected<Error> node_is_running(const StateDir& state, const std::string& node) {
  return fail(Errc::conflict,
              state.path().native() + ": " + node +
                  " is running with the keys of this state directory; stop it, and try again");
}

/// Waits while another process replaces the keys. conflict when a node has locked some of `wanted`.
Result<UniqueFd> lock_running_file(const StateDir& state, const struct flock& wanted) {
  constexpr std::chrono::milliseconds step{10};
  const std::string path = (state.path() / ".running").native();
  UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(path, "open");
  for (std::chrono::milliseconds left = StateDir::lock_timeout; left > step; left -= step) {
    struct flock range = wanted;
    if (::fcntl(file.get(), F_OFD_SETLK, &range) == 0) return file;
    if (errno != EAGAIN && errno != EACCES && errno != EINTR) return system_failure(path, "lock");
    if (::fcntl(file.get(), F_OFD_GETLK, &range) == 0 && range.l_type == F_RDLCK)
      return node_is_running(state, node_with_lock(range));
    ::poll(nullptr, 0, static_cast<int>(step.count()));
  }
  return fail(Errc::unavailable, path + ": another process has been replacing keys for more than " +
                                     std::to_string(StateDir::lock_timeout.count()) + " s; run: fuser -v " +
                                     shell_quote(path));
}

/// Earlier versions know nothing of `.running`, but each node locks its audit log.
Result<void> check_audit_logs(const StateDir& state) {
  const auto nodes = state.names_in("nodes");
  if (!nodes) return fail(nodes.error());
  for (const std::string& node : *nodes) {
    const std::string log = (state.path() / node / "audit.jsonl").native();
    const UniqueFd file(::open(log.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!file || lock_file(file.get(), {}) || errno != EWOULDBLOCK) continue;
    return node_is_running(state, "the node at port " + node.substr(node.find('/') + 1) +
                                      " (process: fuser -v " + shell_quote(log) + ")");
  }
  return {};
}

}  // namespace

Result<RunningNode> RunningNode::enter(const StateDir& state) {
  auto file = lock_running_file(state, lock_of_node(0));
  if (!file) return fail(std::move(file.error()));
  // A process that was killed while it replaced keys leaves the rest to whoever comes next.
  if (auto finished = state.finish_changes(); !finished) return fail(std::move(finished.error()));
  return RunningNode(*std::move(file), state.path().native());
}

Result<void> RunningNode::set_port(std::uint16_t port) {
  struct flock range = lock_of_node(port);
  if (::fcntl(file_.get(), F_OFD_SETLK, &range) != 0) return system_failure(path_, "lock");
  return {};
}

Result<UniqueFd> keep_nodes_out(const StateDir& state) {
  auto file = lock_running_file(state, lock_of_all());
  if (!file) return file;
  if (auto idle = check_audit_logs(state); !idle) return fail(std::move(idle.error()));
  return file;
}

}  // namespace p2p
