#include "net/impl/child_exec.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/close_on_exec.hpp"
#include "base/process_limits.hpp"

namespace p2p {
namespace {

// After vfork the parent goes on when the child has run exec or ended: the report is there, or none comes. Only
// ThreadSanitizer replaces vfork by fork; then the end of the pipe, which exec closes, tells of success.
#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define P2P_VFORK_IS_FORK
#endif
#endif
#ifdef P2P_VFORK_IS_FORK
constexpr int report_flags = O_CLOEXEC;
#else
constexpr int report_flags = O_CLOEXEC | O_NONBLOCK;
#endif

/// The step that failed in the child, sent through a pipe.
struct ChildFailure {
  enum class Step : int { directory, descriptors, limits, exec } step;
  int number;
};

}  // namespace

/// Everything the child needs, prepared before the fork.
struct ChildPlan {
  ChildPlan(ChildSpec spec_in, std::string program_in)
      : spec(std::move(spec_in)), program(std::move(program_in)) {
    for (const auto& text : spec.argv) argv.push_back(const_cast<char*>(text.c_str()));
    for (const auto& text : spec.environment) environment.push_back(const_cast<char*>(text.c_str()));
    argv.push_back(nullptr);
    environment.push_back(nullptr);
  }

  const ChildSpec spec;
  const std::string program;
  std::vector<char*> argv, environment;
  UniqueFd null, output, errors, report;
  pid_t parent = 0;
};

namespace {

// ---- in the child: system calls only ----

[[noreturn]] void report_and_exit(const ChildPlan& plan, ChildFailure::Step step) {
  const ChildFailure failure{step, errno};
  (void)!::write(plan.report.get(), &failure, sizeof failure);
  ::_exit(127);
}

void become_own_group(const ChildPlan& plan) {
  ::setsid();  // a new session: own process group, no terminal
  ::umask(077);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // killed when this process ends
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  if (::getppid() != plan.parent) ::_exit(127);  // this process ended before the line above
}

void reset_signals() {
  struct sigaction standard{};
  standard.sa_handler = SIG_DFL;
  for (int number = 1; number < 32; ++number) ::sigaction(number, &standard, nullptr);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

/// Where this process itself has a lower limit that it may not raise, the child gets that.
bool limit(__rlimit_resource_t which, std::uint64_t maximum) {
  rlimit value{maximum, maximum};
  if (::setrlimit(which, &value) == 0) return true;
  if (errno != EPERM || ::getrlimit(which, &value) != 0) return false;
  value.rlim_cur = value.rlim_max;
  return ::setrlimit(which, &value) == 0;
}

bool limit_data(std::uint64_t size) {
  rlimit value{};
  if (::getrlimit(RLIMIT_DATA, &value) != 0) return false;
  value.rlim_cur = std::min(size, value.rlim_max);
  return ::setrlimit(RLIMIT_DATA, &value) == 0;
}

void apply_limits(const ChildPlan& plan) {
  const auto& spec = plan.spec;
  bool done = limit(RLIMIT_CORE, 0);
  if (spec.data_size > 0) done = limit_data(spec.data_size) && done;
  if (spec.cpu_seconds > 0) done = limit(RLIMIT_CPU, spec.cpu_seconds) && done;
  if (spec.open_files > 0) done = limit(RLIMIT_NOFILE, spec.open_files) && done;
  if (!done) report_and_exit(plan, ChildFailure::Step::limits);
  if (spec.nice != 0) ::setpriority(PRIO_PROCESS, 0, spec.nice);
}

void apply_descriptors(const ChildPlan& plan) {
  const bool done = ::dup2(plan.null.get(), 0) == 0 && ::dup2(plan.output.get(), 1) == 1 &&
                    ::dup2(plan.errors.get(), 2) == 2;
  if (!done || !close_on_exec_from(STDERR_FILENO + 1)) report_and_exit(plan, ChildFailure::Step::descriptors);
}

[[noreturn]] void run_child(const ChildPlan& plan) {
  become_own_group(plan);
  if (!plan.spec.directory.empty() && ::chdir(plan.spec.directory.c_str()) != 0) {
    report_and_exit(plan, ChildFailure::Step::directory);
  }
  apply_descriptors(plan);
  apply_limits(plan);
  reset_signals();
  ::execve(plan.program.c_str(), plan.argv.data(), plan.environment.data());
  report_and_exit(plan, ChildFailure::Step::exec);
}

// ---- in the parent ----

std::string_view path_of(const std::vector<std::string>& environment) {
  for (const std::string_view line : environment) {
    if (line.starts_with("PATH=")) return line.substr(5);
  }
  return "/usr/local/bin:/usr/bin:/bin";
}

Result<std::string> find_program(const ChildSpec& spec) {
  if (spec.argv.empty() || spec.argv.front().empty()) return fail(Errc::invalid_params, "no program given");
  const auto& name = spec.argv.front();
  if (name.find('/') != std::string::npos) return name;
  const auto path = path_of(spec.environment);
  for (std::size_t begin = 0; begin <= path.size();) {
    const auto end = std::min(path.find(':', begin), path.size());
    auto candidate = fmt::format("{}/{}", path.substr(begin, end - begin), name);
    if (end > begin && ::access(candidate.c_str(), X_OK) == 0) return candidate;
    begin = end + 1;
  }
  return fail(Errc::not_found, fmt::format("program '{}' not found in {}", name, path));
}

std::unexpected<Error> exec_failed(const char* what, int number) {
  return fail(Errc::unavailable, fmt::format("{}: {}", what, system_error_text(number)));
}

std::unexpected<Error> setup_failed(const ChildPlan& plan, const char* what, int number) {
  return fail(Errc::unavailable, fmt::format("cannot run {}: cannot set up its {}: {}", plan.program, what,
                                             system_error_text(number)));
}

std::unexpected<Error> describe_failure(const ChildFailure& failure, const ChildPlan& plan) {
  const auto reason = system_error_text(failure.number);
  const bool missing = failure.number == ENOENT || failure.number == ENOTDIR;
  const auto code = missing                    ? Errc::not_found
                    : failure.number == EACCES ? Errc::forbidden
                                               : Errc::unavailable;
  switch (failure.step) {
    case ChildFailure::Step::directory:
      return fail(code, fmt::format("cannot run in {}: {}", plan.spec.directory, reason));
    case ChildFailure::Step::exec: return fail(code, fmt::format("cannot run {}: {}", plan.program, reason));
    case ChildFailure::Step::descriptors: return setup_failed(plan, "file descriptors", failure.number);
    case ChildFailure::Step::limits: return setup_failed(plan, "resource limits", failure.number);
  }
  return exec_failed("cannot start a child process", failure.number);
}

/// Like vfork, it copies no page tables, which takes long for a large process: the child uses our memory until
/// exec, and only this thread waits for it. All signals are blocked, so that no handler of this process runs in
/// the child before it has reset them.
pid_t fork_with_signals_blocked(const ChildPlan& plan) {
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const auto pid = ::vfork();  // NOLINT(clang-analyzer-security.insecureAPI.vfork)
  if (pid == 0) run_child(plan);
  const int number = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  errno = number;
  return pid;
}

/// Returns once exec has succeeded or the child has ended.
Result<StartedChild> fork_and_exec(ChildPlan& plan, const UniqueFd& report_reader) {
  const pid_t pid = fork_with_signals_blocked(plan);
  if (pid < 0) return exec_failed("cannot start a child process", errno);
  StartedChild child(pid);
  plan.report.reset();
  ChildFailure failure{};
  ssize_t size = 0;
  do size = ::read(report_reader.get(), &failure, sizeof failure);
  while (size < 0 && errno == EINTR);
  if (size == static_cast<ssize_t>(sizeof failure)) return describe_failure(failure, plan);
  if (!child.open_pidfd()) return exec_failed("cannot watch the child process", errno);
  return child;
}

/// A duplicate of `fd` that is not 0, 1 or 2, which the child replaces. Without an `fd` errno still says why there
/// is none.
UniqueFd duplicate_above_stderr(int fd) {
  return fd < 0 ? UniqueFd() : UniqueFd(::fcntl(fd, F_DUPFD_CLOEXEC, 3));
}

Result<void> open_output_file(ChildPlan& plan) {
  const std::string& file = plan.spec.output_file;
  const UniqueFd opened(::open(file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!opened) return exec_failed(("cannot write " + file).c_str(), errno);
  plan.output = duplicate_above_stderr(opened.get());
  plan.errors = duplicate_above_stderr(opened.get());
  if (!plan.output || !plan.errors) return setup_failed(plan, "file descriptors", errno);
  return {};
}

}  // namespace

bool StartedChild::open_pidfd() {
  pidfd_ = UniqueFd(static_cast<int>(::syscall(__NR_pidfd_open, pid_, 0)));
  return static_cast<bool>(pidfd_);
}

siginfo_t StartedChild::kill_and_reap() {
  signal(SIGKILL);  // also processes it left running
  siginfo_t info{};
  // By pid: watching made the pidfd non-blocking, so waitid(P_PIDFD) would not wait.
  while (::waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED) != 0 && errno == EINTR) {
  }
  pid_ = 0;
  return info;
}

void ChildPlanDeleter::operator()(ChildPlan* plan) const noexcept { delete plan; }

Result<ChildPlanPtr> plan_child(ChildSpec spec, int output) {
  auto program = find_program(spec);
  if (!program) return fail(std::move(program.error()));
  ChildPlanPtr plan(new ChildPlan(std::move(spec), std::move(*program)));
  const UniqueFd null(::open("/dev/null", O_RDWR | O_CLOEXEC));
  plan->null = duplicate_above_stderr(null.get());
  if (!plan->null) return setup_failed(*plan, "file descriptors", errno);
  if (plan->spec.output < 0 && !plan->spec.output_file.empty()) return plan;
  plan->output = duplicate_above_stderr(plan->spec.output >= 0 ? plan->spec.output : output);
  plan->errors = duplicate_above_stderr(plan->spec.errors >= 0 ? plan->spec.errors : plan->output.get());
  if (!plan->output || !plan->errors) return setup_failed(*plan, "file descriptors", errno);
  return plan;
}

Result<StartedChild> run_child_plan(ChildPlan& plan) {
  if (!plan.output)
    if (auto opened = open_output_file(plan); !opened) return fail(std::move(opened.error()));
  int ends[2];
  if (::pipe2(ends, report_flags) != 0) return exec_failed("cannot create a pipe", errno);
  const UniqueFd report_reader(ends[0]);
  UniqueFd report(ends[1]);
  plan.report = duplicate_above_stderr(report.get());
  report.reset();
  if (!plan.report) return setup_failed(plan, "file descriptors", errno);
  plan.parent = ::getpid();
  return fork_and_exec(plan, report_reader);
}

}  // namespace p2p
