#include "background_jobs.hpp"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "net/processes/child_exit.hpp"
#include "proc_reader.hpp"
#include "process_texts.hpp"
#include "spawned_process.hpp"
#include "steady.hpp"
#include "text_scan.hpp"

namespace system_service {
namespace {

struct Job {
  ProcessStat stat;
  pid_t group = 0, session = 0;
  bool ignores_hangup = false;
  bool runs_on_always = false;  ///< also when the command is ended: it was started with `nohup ... &`
};

std::optional<ProcessStat> stat_of(pid_t pid) {
  return parse_process_stat(read_text("/proc/" + std::to_string(pid) + "/stat"));
}

/// Nothing when it has ended.
std::optional<Job> job_of(pid_t pid, pid_t leader) {
  std::optional<ProcessStat> stat = stat_of(pid);
  if (!stat || stat->state == 'Z' || stat->state == 'X') return std::nullopt;
  const std::string status = read_text("/proc/" + std::to_string(pid) + "/status");
  return Job{*std::move(stat), ::getpgid(pid), ::getsid(pid), ignores_hangup(status),
             pid != leader && ignores_hangup_and_interrupt(status)};
}

std::vector<pid_t> all_pids() {
  struct Close {
    void operator()(DIR* folder) const noexcept { ::closedir(folder); }
  };
  std::vector<pid_t> pids;
  const std::unique_ptr<DIR, Close> processes(::opendir("/proc"));
  while (const dirent* entry =
             processes ? ::readdir(processes.get()) : nullptr)  // NOLINT(concurrency-mt-unsafe)
    if (const auto pid = static_cast<pid_t>(number(entry->d_name)); pid > 0) pids.push_back(pid);
  return pids;
}

/// The number of a leader that has ended is given to a new process only once its group and its session are empty.
bool is_reused(pid_t ended_leader) { return job_of(ended_leader, ended_leader).has_value(); }

/// Most commands leave nothing, which the kernel can tell without a search. A job may leave the group while it is read.
std::vector<Job> jobs_of(pid_t group) {
  std::vector<Job> jobs;
  if ((::kill(-group, 0) != 0 && errno == ESRCH) || is_reused(group)) return jobs;
  for (const pid_t pid : all_pids())
    if (::getpgid(pid) == group)
      if (std::optional<Job> job = job_of(pid, group); job && job->group == group)
        jobs.push_back(*std::move(job));
  return jobs;
}

/// Whether the job is su or a similar program that runs the command's work as another user, and waits for it.
bool switches_user(const Job& job) {
  return !job.runs_on_always &&
         (job.stat.name == "su" || job.stat.name == "runuser" || job.stat.name == "sudo");
}

/// The processes of `sessions`. Adds the sessions that they have opened for another user, and removes empty ones, whose
/// numbers can be used again.
std::vector<Job> jobs_of_sessions(std::vector<pid_t>& sessions, pid_t leader) {
  const std::vector<pid_t> pids = all_pids();
  std::vector<Job> jobs;
  const auto add_session_of_child = [&](std::int64_t parent) {
    for (const pid_t pid : pids)
      if (::getsid(pid) == pid && std::ranges::find(sessions, pid) == sessions.end())
        if (const auto stat = stat_of(pid); stat && stat->ppid == parent) sessions.push_back(pid);
  };
  for (std::size_t i = 0; i < sessions.size(); ++i)  // NOLINT(modernize-loop-convert): it grows meanwhile
    for (const pid_t pid : pids)
      if (std::optional<Job> job = ::getsid(pid) == sessions[i] ? job_of(pid, leader) : std::nullopt) {
        if (switches_user(*job)) add_session_of_child(pid);
        jobs.push_back(*std::move(job));
      }
  std::erase_if(sessions,
                [&](pid_t session) { return std::ranges::find(jobs, session, &Job::session) == jobs.end(); });
  return jobs;
}

/// SIGKILL is sent again after a millisecond, since a job can start another one before the signal reaches it.
constexpr int most_rounds = 100;

bool may_leave_soon(const Job& job) {
  constexpr int starting_ms = 100;  // processor time; `setsid` and `nohup` need 1 ms
  static const std::int64_t ticks = std::max<std::int64_t>(1, ::sysconf(_SC_CLK_TCK) * starting_ms / 1000);
  const bool waits = job.stat.state != 'R' && job.stat.state != 'D';  // D: its program is read from the disk
  return !job.ignores_hangup && !waits && job.stat.cpu_ticks < ticks;
}

/// The pidfd, where there is one, makes sure that the signal reaches the process that was checked.
void signal_job(pid_t pid, pid_t group, int signal) {
  const Descriptor process(static_cast<int>(::syscall(__NR_pidfd_open, pid, 0)));
  if (!process && p2p::lacks_pidfd(errno) && ::getpgid(pid) == group) ::kill(pid, signal);
  if (process && ::getpgid(pid) == group)
    ::syscall(__NR_pidfd_send_signal, process.get(), signal, nullptr, 0);
}

std::string input_path(const Job& job) { return "/proc/" + std::to_string(job.stat.pid) + "/fd/0"; }

/// Shells give other background jobs /dev/null as their input.
bool reads_pipe(const Job& job) {
  struct stat facts{};
  return ::stat(input_path(job).c_str(), &facts) == 0 && S_ISFIFO(facts.st_mode);
}

/// Whether the job reads a pipe, or was started by one that does.
bool is_part_of_filter(const Job& job, const std::vector<Job>& jobs) {
  const Job* at = &job;
  for (std::size_t depth = 0; depth < jobs.size() && !reads_pipe(*at); ++depth) {
    const auto parent = std::ranges::find(jobs, at->stat.ppid, [](const Job& each) { return each.stat.pid; });
    if (parent == jobs.end()) return false;
    at = &*parent;
  }
  return true;
}

/// A process that is exiting has closed its input already, so a filter would not be recognized any more.
bool is_exiting(const Job& job) {
  const auto stat = stat_of(static_cast<pid_t>(job.stat.pid));
  return !stat || stat->vms == 0;
}

/// Whether the pipe that the job reads has data, or no writer any more.
bool has_input_to_finish(const Job& job) {
  const Descriptor pipe(::open(input_path(job).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  pollfd watched{pipe.get(), POLLIN, 0};
  return pipe && ::poll(&watched, 1, 0) > 0;
}

}  // namespace

bool end_background_jobs(pid_t group, Filters filters, std::int64_t settle_ms,
                         const std::function<bool(int ms)>& pause, std::vector<EndedJob>& ended) {
  const std::int64_t settled_at = steady_ns() + settle_ms * ns_per_ms;
  std::vector<Job> jobs = jobs_of(group);
  const auto is_spared = [&](const Job& job) {
    return filters == Filters::spare && is_part_of_filter(job, jobs);
  };
  const auto is_undecided = [&](const Job& job) { return may_leave_soon(job) && !is_spared(job); };
  while (std::ranges::any_of(jobs, is_undecided) && steady_ns() < settled_at && pause(1))
    jobs = jobs_of(group);

  for (int round = 0; round < most_rounds; ++round) {
    std::erase_if(jobs, [](const Job& job) { return job.ignores_hangup; });
    if (std::ranges::all_of(jobs, is_spared)) return !jobs.empty();
    for (const Job& job : jobs) {
      if (is_spared(job) || is_exiting(job)) continue;
      const auto pid = static_cast<pid_t>(job.stat.pid);
      signal_job(pid, group, SIGKILL);
      if (std::ranges::find(ended, pid, &EndedJob::pid) == ended.end()) ended.push_back({pid, job.stat.name});
    }
    (void)pause(1);
    jobs = jobs_of(group);
  }
  return std::ranges::any_of(jobs, is_spared);
}

FilterState filter_state(pid_t group) {
  FilterState state = FilterState::none;
  for (const Job& job : jobs_of(group)) {
    if (job.ignores_hangup || !reads_pipe(job)) continue;
    if (has_input_to_finish(job)) return FilterState::busy;
    state = FilterState::idle;
  }
  return state;
}

std::optional<int> CommandProcesses::reap_leader() {
  siginfo_t info{};
  if (!status_ && ::waitid(P_PID, static_cast<id_t>(leader_), &info, WEXITED | WNOHANG) == 0 &&
      info.si_pid != 0)
    status_ = info.si_code == CLD_EXITED ? info.si_status : -info.si_status;
  return status_;
}

void CommandProcesses::forget_reused_leader() {
  if (status_ && is_reused(leader_)) std::erase(sessions_, std::exchange(leader_, 0));
}

void CommandProcesses::signal(int signal) {
  forget_reused_leader();
  std::vector<Job> jobs = jobs_of_sessions(sessions_, leader_);
  const auto is_in_group = [this](const Job& job) { return job.group == leader_; };
  const bool signals_group = leader_ > 0 && std::ranges::none_of(jobs, [&](const Job& job) {
                               return is_in_group(job) && job.runs_on_always;
                             });
  if (signals_group) ::kill(-leader_, signal);  // in one step, so that no new process escapes it
  const int rounds = signal == SIGKILL ? most_rounds : 1;
  for (int round = 0; round < rounds; ++round) {
    std::erase_if(jobs,
                  [&](const Job& job) { return job.runs_on_always || (signals_group && is_in_group(job)); });
    if (jobs.empty()) return;
    for (const Job& job : jobs) signal_job(static_cast<pid_t>(job.stat.pid), job.group, signal);
    if (round + 1 == rounds) return;
    (void)::poll(nullptr, 0, 1);
    jobs = jobs_of_sessions(sessions_, leader_);
  }
}

bool CommandProcesses::any_is_alive() {
  forget_reused_leader();
  return !std::ranges::all_of(jobs_of_sessions(sessions_, leader_), &Job::runs_on_always);
}

void discard_further_output(Descriptor pipe, const std::vector<std::string>& environment) {
  pollfd watched{pipe.get(), 0, 0};
  if (!pipe || (::poll(&watched, 1, 0) > 0 && (watched.revents & POLLHUP) != 0)) return;  // nobody can write
  if (::fcntl(pipe.get(), F_SETFL, 0) != 0) return;
  // The shell ends at once, so that nobody has to wait for `cat`. A background job gets stdin only by another number.
  const auto shell = spawn_reader(
      {"/bin/sh", "-c", "exec 3<&0; cat <&3 >/dev/null &", "p2p_admin-discard-output"}, pipe, environment);
  if (shell) (void)::waitpid(shell->pid, nullptr, 0);
}

std::string note_of(const std::vector<EndedJob>& jobs) {
  constexpr std::size_t most_named = 5;
  std::string names;
  for (const EndedJob& job : jobs | std::views::take(most_named))
    names += (names.empty() ? "" : ", ") + job.name + " (pid " + std::to_string(job.pid) + ')';
  if (jobs.size() > most_named) names += " and " + std::to_string(jobs.size() - most_named) + " more";
  return "background jobs were terminated with the command: " + names +
         "; to keep one running, start it with nohup or setsid";
}

}  // namespace system_service
