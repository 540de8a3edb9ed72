// posix_spawn cannot serve here: it sets no limits and no terminal, and in glibc 2.28 it can neither change the
// directory nor close descriptors.
#include "base/processes/spawn.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string_view>

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "base/processes/close_on_exec.hpp"

namespace p2p {
namespace {

// After vfork the parent continues when the child has run exec or ended: the report is there, or none comes. Only
// ThreadSanitizer replaces vfork by fork; then the end of the pipe, which exec closes, tells of success.
#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define P2P_VFORK_IS_FORK
#endif
#endif
#if defined(P2P_VFORK_IS_FORK) || defined(__SANITIZE_THREAD__)
constexpr int report_flags = O_CLOEXEC;
#else
constexpr int report_flags = O_CLOEXEC | O_NONBLOCK;
#endif

using SpawnStep = SpawnFailure::Step;

/// What the child needs besides the spec. It must not allocate.
struct SpawnPlan {
  std::vector<std::string> paths;
  std::vector<char*> arguments, environment;
  int report;
  /// For a script without #! that was searched in PATH: the shell, a place for the script, and its arguments.
  mutable std::vector<char*> with_shell{};
};

// ---- in the child: system calls only ----

[[noreturn]] void report_and_exit(int report, SpawnStep step) {
  const SpawnFailure failure{step, errno};
  (void)!::write(report, &failure, sizeof failure);
  ::_exit(127);
}

bool move_to_at_least(int lowest, int& fd) {
  const int moved = fd >= lowest ? fd : ::fcntl(fd, F_DUPFD_CLOEXEC, lowest);
  if (moved >= 0) fd = moved;
  return moved >= 0;
}

/// First moves the sources and `report` away from the numbers that are replaced.
bool place_descriptors(const SpawnSpec& spec, int& report) {
  int sources[] = {spec.streams[0], spec.streams[1], spec.streams[2], spec.descriptor_3};
  const int count = spec.descriptor_3 < 0 ? 3 : 4;
  if (!move_to_at_least(count, report)) return false;
  for (int number = 0; number < count; ++number) {
    int& source = sources[number];
    if (source < 0) source = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    if (source < 0 || !move_to_at_least(count, source)) return false;
  }
  for (int number = 0; number < count; ++number)
    if (::dup2(sources[number], number) < 0) return false;
  return spec.keeps_descriptors || close_on_exec_from(count);
}

void reset_signals(const sigset_t& mask) {
  struct sigaction standard{};
  standard.sa_handler = SIG_DFL;
  for (int number = 1; number < NSIG; ++number) ::sigaction(number, &standard, nullptr);
  ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
}

void exec_first_usable(const SpawnPlan& plan) {
  bool was_denied = false;
  for (const std::string& path : plan.paths) {
    ::execve(path.c_str(), plan.arguments.data(), plan.environment.data());
    if (errno == ENOEXEC && !plan.with_shell.empty()) {
      plan.with_shell[1] = const_cast<char*>(path.c_str());
      ::execve(plan.with_shell[0], plan.with_shell.data(), plan.environment.data());
    }
    if (errno == EACCES)
      was_denied = true;
    else if (errno != ENOENT && errno != ENOTDIR && errno != ESTALE && errno != ENODEV && errno != ETIMEDOUT)
      return;
  }
  if (was_denied) errno = EACCES;
}

[[noreturn, gnu::noinline]] void run_child(const SpawnSpec& spec, const SpawnPlan& plan,
                                           const sigset_t& mask) {
  int report = plan.report;
  ::setsid();
  if (spec.directory_descriptor >= 0 && ::fchdir(spec.directory_descriptor) != 0)
    report_and_exit(report, SpawnStep::directory);
  if (!place_descriptors(spec, report)) report_and_exit(report, SpawnStep::descriptors);
  if (spec.prepare && !spec.prepare()) report_and_exit(report, SpawnStep::prepare);
  if (!spec.directory.empty() && ::chdir(spec.directory.c_str()) != 0)
    report_and_exit(report, SpawnStep::directory);
  reset_signals(mask);
  exec_first_usable(plan);
  report_and_exit(report, SpawnStep::exec);
}

// ---- in the parent ----

/// execve takes writable strings, but does not write to them.
std::vector<char*> exec_pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> program_paths(const SpawnSpec& spec) {
  const std::string& name =
      spec.program.empty() && !spec.arguments.empty() ? spec.arguments[0] : spec.program;
  if (!spec.searches_path || name.empty() || name.contains('/')) return {name};
  const char* variable = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe)
  const std::string_view folders = variable != nullptr ? variable : "/bin:/usr/bin";
  std::vector<std::string> paths;
  for (std::size_t begin = 0, end = 0; begin <= folders.size(); begin = end + 1) {
    end = std::min(folders.find(':', begin), folders.size());
    paths.push_back(end == begin ? name : std::string(folders.substr(begin, end - begin)) + '/' + name);
  }
  return paths;
}

/// vfork copies no page tables, which takes long for a large process. All signals are blocked, so that no handler
/// of this process runs in the child before it has reset them.
pid_t fork_with_signals_blocked(const SpawnSpec& spec, const SpawnPlan& plan) {
  sigset_t all, none, before;
  ::sigfillset(&all);
  ::sigemptyset(&none);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const auto pid = ::vfork();  // NOLINT(clang-analyzer-security.insecureAPI.vfork)
  if (pid == 0) run_child(spec, plan, spec.keeps_signal_mask ? before : none);
  const int number = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = number;
  return pid;
}

}  // namespace

std::expected<pid_t, SpawnFailure> spawn_program(const SpawnSpec& spec) {
  int ends[2];
  if (::pipe2(ends, report_flags) != 0) return std::unexpected(SpawnFailure{SpawnStep::pipe, errno});
  UniqueFd reader(ends[0]), writer(ends[1]);
  const SpawnPlan plan{program_paths(spec), exec_pointers(spec.arguments), exec_pointers(spec.environment),
                       writer.get()};
  if (spec.searches_path && !spec.arguments.empty()) {
    plan.with_shell = plan.arguments;
    plan.with_shell.insert(plan.with_shell.begin(), const_cast<char*>("/bin/sh"));
  }
  const pid_t pid = fork_with_signals_blocked(spec, plan);
  if (pid < 0) return std::unexpected(SpawnFailure{SpawnStep::process, errno});
  writer.reset();
  SpawnFailure failure{};
  ssize_t size = 0;
  do size = ::read(reader.get(), &failure, sizeof failure);
  while (size < 0 && errno == EINTR);
  if (size != static_cast<ssize_t>(sizeof failure)) return pid;
  if (spec.keeps_failed_child)
    failure.child = pid;
  else
    while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) continue;
  return std::unexpected(failure);
}

}  // namespace p2p
