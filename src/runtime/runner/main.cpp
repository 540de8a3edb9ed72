// p2p_runner SOCKET NODE_UID STATE CACHE PRIVATE: started by the launcher, as the main process of a service's unit.
// p2p_runner --program FOLDER SOCKET: started by the node, as the host of a program that shares its account.
// p2p_runner --task FOLDER: started by the node with a socket as its input, for a task of a service that shares its account.
// p2p_runner --unpack FOLDER: started by the runner, with an archive as its input.
#include <csignal>
#include <cstdio>
#include <string>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>

#include "archive/package.hpp"
#include "base/files/file_io.hpp"
#include "base/time/clock.hpp"
#include "net/sockets/unix_socket.hpp"
#include "runner/child_runner.hpp"
#include "runner/runner.hpp"

namespace p2p {
namespace {

Result<void> unpack_file(int archive, const std::string& folder) {
  if (::mkdir(folder.c_str(), S_IRWXU) != 0) return system_failure(folder, "mkdir");
  return unpack_package(ArchiveFile(UniqueFd(archive)), folder);
}

Result<void> serve_node(UniqueFd node, const std::string& folder) {
  // The service has our uid, but must not reach our memory or descriptors. Its detached processes become our children,
  // so that they are measured.
  if (::prctl(PR_SET_DUMPABLE, 0) != 0 || ::prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
    return system_failure("process", "prctl");
  sigset_t handled;
  ::sigemptyset(&handled);
  ::sigaddset(&handled, SIGCHLD);
  ::sigaddset(&handled, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &handled, nullptr);
  UniqueFd signals(::signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK));
  if (!signals) return system_failure("process", "signalfd");
  const SystemClock clock;
  Loop loop(clock, nullptr);
  Runner runner(loop, std::move(node), std::move(signals), folder);
  loop.run();
  return {};
}

Result<void> serve_in_unit(const std::string& socket, const std::string& node_uid,
                           const std::string& folder) {
  Result<UniqueFd> node = connect_as_runner(socket);
  if (!node) return fail(node.error());
  if (std::to_string(local_peer(*node).uid) != node_uid)
    return fail(Errc::forbidden, '@' + socket + ": does not belong to the node's account");
  return serve_node(*std::move(node), folder);
}

Result<void> serve_in_background(const std::string& folder) {
  if (auto left = leave_node(); !left) return left;
  UniqueFd node(::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  const UniqueFd nothing(::open("/dev/null", O_RDWR | O_CLOEXEC));
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) (void)::dup2(nothing.get(), fd);
  return serve_node(std::move(node), folder);
}

}  // namespace
}  // namespace p2p

int main(int count, char** arguments) {
  if (count == 3 && std::string_view(arguments[1]) == "--unpack") {
    const p2p::Result<void> unpacked = p2p::unpack_file(STDIN_FILENO, arguments[2]);
    if (!unpacked) std::fputs(unpacked.error().message().c_str(), stderr);
    return unpacked ? 0 : 1;
  }
  std::signal(SIGPIPE, SIG_IGN);
  if (count == 4 && std::string_view(arguments[1]) == "--program") {
    const p2p::Result<int> status = p2p::run_as_child(arguments[2], arguments[3]);
    if (!status) std::fprintf(stderr, "p2p_runner: %s\n", status.error().message().c_str());
    return status.value_or(1);
  }
  if (count == 3 && std::string_view(arguments[1]) == "--task")
    return p2p::serve_in_background(arguments[2]) ? 0 : 1;
  if (count < 6) {
    std::fputs("p2p_runner: a node starts this program for a service with isolation = \"account\"\n", stderr);
    return 2;
  }
  const p2p::Result<void> served = p2p::serve_in_unit(arguments[1], arguments[2], arguments[5]);
  if (!served) std::fprintf(stderr, "p2p_runner: %s\n", served.error().message().c_str());
  return served ? 0 : 1;
}
