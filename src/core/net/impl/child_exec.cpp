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
#include <sys/wait.h>

#include "base/processes/process_limits.hpp"
#include "base/processes/spawn.hpp"
#include "net/processes/child_exit.hpp"

namespace p2p {

struct ChildPlan {
  const ChildSpec spec;
  const std::string program;
  UniqueFd input{}, output{}, errors{};
};

namespace {

// ---- in the child: system calls only ----

/// Where this process itself has a lower limit that it may not raise, the child gets that.
bool limit(__rlimit_resource_t which, std::uint64_t maximum) {
  rlimit value{maximum, maximum};
  if (::setrlimit(which, &value) == 0) return true;
  if (errno != EPERM || ::getrlimit(which, &value) != 0) return false;
  value.rlim_cur = value.rlim_max;
  return ::setrlimit(which, &value) == 0;
}

bool set_soft_limit(__rlimit_resource_t which, std::uint64_t size) {
  rlimit value{};
  if (::getrlimit(which, &value) != 0) return false;
  value.rlim_cur = std::min(size, value.rlim_max);
  return ::setrlimit(which, &value) == 0;
}

bool restrict_child(const ChildSpec& spec, pid_t parent) {
  ::umask(077);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);       // killed when this process ends
  if (::getppid() != parent) ::_exit(127);  // this process ended before the line above
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  bool done = limit(RLIMIT_CORE, 0);
  if (spec.data_size > 0) done = set_soft_limit(RLIMIT_DATA, spec.data_size) && done;
  if (spec.mark > 0) (void)set_soft_limit(RLIMIT_LOCKS, spec.mark);  // the program also runs without it
  if (spec.cpu_seconds > 0) done = limit(RLIMIT_CPU, spec.cpu_seconds) && done;
  if (spec.open_files > 0) done = limit(RLIMIT_NOFILE, spec.open_files) && done;
  if (done && spec.nice != 0) ::setpriority(PRIO_PROCESS, 0, spec.nice);
  return done;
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
    // A relative folder counts from the child's working directory.
    const auto seen_from_here =
        candidate.starts_with('/') || spec.directory.empty() ? candidate : spec.directory + '/' + candidate;
    if (end > begin && ::access(seen_from_here.c_str(), X_OK) == 0) return candidate;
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

std::unexpected<Error> describe_failure(const SpawnFailure& failure, const ChildPlan& plan) {
  const auto reason = system_error_text(failure.number);
  const bool missing = failure.number == ENOENT || failure.number == ENOTDIR;
  const auto code = missing                    ? Errc::not_found
                    : failure.number == EACCES ? Errc::forbidden
                                               : Errc::unavailable;
  switch (failure.step) {
    case SpawnFailure::Step::directory:
      return fail(code, fmt::format("cannot run in {}: {}", plan.spec.directory, reason));
    case SpawnFailure::Step::exec: return fail(code, fmt::format("cannot run {}: {}", plan.program, reason));
    case SpawnFailure::Step::descriptors: return setup_failed(plan, "file descriptors", failure.number);
    case SpawnFailure::Step::prepare: return setup_failed(plan, "resource limits", failure.number);
    case SpawnFailure::Step::pipe: return exec_failed("cannot create a pipe", failure.number);
    case SpawnFailure::Step::process: break;
  }
  return exec_failed("cannot start a child process", failure.number);
}

/// A duplicate of `fd` that is not 0, 1 or 2. Without an `fd` errno still says why there is none.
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
  pidfd_ = UniqueFd(open_child_exit(pid_));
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
  ChildPlanPtr plan(new ChildPlan{std::move(spec), std::move(*program)});
  plan->input = duplicate_above_stderr(plan->spec.input);
  if (plan->spec.input >= 0 && !plan->input) return setup_failed(*plan, "file descriptors", errno);
  if (plan->spec.output < 0 && !plan->spec.output_file.empty()) return plan;
  plan->output = duplicate_above_stderr(plan->spec.output >= 0 ? plan->spec.output : output);
  plan->errors = duplicate_above_stderr(plan->spec.errors >= 0 ? plan->spec.errors : plan->output.get());
  if (!plan->output || !plan->errors) return setup_failed(*plan, "file descriptors", errno);
  return plan;
}

Result<StartedChild> run_child_plan(ChildPlan& plan) {
  if (!plan.output)
    if (auto opened = open_output_file(plan); !opened) return fail(std::move(opened.error()));
  const auto prepare = [&plan, parent = ::getpid()] { return restrict_child(plan.spec, parent); };
  const auto pid = spawn_program({.program = plan.program,
                                  .arguments = plan.spec.argv,
                                  .environment = plan.spec.environment,
                                  .streams = {plan.input.get(), plan.output.get(), plan.errors.get()},
                                  .directory = plan.spec.directory,
                                  .prepare = prepare});
  if (!pid) return describe_failure(pid.error(), plan);
  StartedChild child(*pid);
  if (!child.open_pidfd()) return exec_failed("cannot watch the child process", errno);
  return child;
}

}  // namespace p2p
