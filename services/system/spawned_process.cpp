#include "spawned_process.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/processes/spawn.hpp"
#include "net/processes/child_exit.hpp"

namespace system_service {
namespace {

struct Pipe {
  Descriptor read, write;
};

std::expected<Pipe, int> make_pipe() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return std::unexpected(errno);
  return Pipe{Descriptor(ends[0]), Descriptor(ends[1])};
}

struct StandardStreams {
  int in = -1, out = -1, err = -1;
};

/// The process has no terminal, so `sudo` fails instead of asking for a password.
std::expected<SpawnedProcess, int> spawn(const std::vector<std::string>& arguments, StandardStreams ends,
                                         int directory, const std::vector<std::string>& environment,
                                         const std::function<bool()>& prepare = {}) {
  const auto pid = p2p::spawn_program({.arguments = arguments,
                                       .environment = environment,
                                       .streams = {ends.in, ends.out, ends.err},
                                       .directory_descriptor = directory,
                                       .prepare = prepare});
  if (!pid) return std::unexpected(pid.error().number);
  SpawnedProcess spawned;
  spawned.pid = *pid;
  spawned.process = Descriptor(p2p::open_child_exit(spawned.pid));
  if (spawned.process) return spawned;
  const int failed = errno;
  ::kill(-spawned.pid, SIGKILL);
  ::waitpid(spawned.pid, nullptr, 0);
  return std::unexpected(failed);
}

}  // namespace

std::expected<SpawnedProcess, int> spawn_process(const std::vector<std::string>& arguments,
                                                 const Descriptor& directory,
                                                 const std::vector<std::string>& environment, int input,
                                                 const std::function<bool()>& prepare) {
  if (!directory) return std::unexpected(EBADF);
  auto out = make_pipe();
  if (!out) return std::unexpected(out.error());
  auto err = make_pipe();
  if (!err) return std::unexpected(err.error());
  for (const Descriptor* pipe_end : {&out->read, &err->read})
    if (::fcntl(pipe_end->get(), F_SETFL, O_NONBLOCK) != 0) return std::unexpected(errno);
  if (::access(arguments.front().c_str(), X_OK) != 0) return std::unexpected(errno);
  // The shell sets PWD for other programs, and explains why one cannot be executed.
  std::vector<std::string> words = arguments;
  if (words.front() != "/bin/sh") words.insert(words.begin(), {"/bin/sh", "-c", "exec \"$@\"", "sh"});
  auto spawned =
      spawn(words, {input, out->write.get(), err->write.get()}, directory.get(), environment, prepare);
  if (!spawned) return spawned;
  spawned->out = std::move(out->read);
  spawned->err = std::move(err->read);
  return spawned;
}

std::expected<SpawnedProcess, int> spawn_reader(const std::vector<std::string>& arguments,
                                                const Descriptor& input,
                                                const std::vector<std::string>& environment, int output) {
  const Descriptor root(::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return std::unexpected(errno);
  return spawn(arguments, {.in = input.get(), .out = output}, root.get(), environment);
}

}  // namespace system_service
