#include "command.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/secrets/secret_mask.hpp"
#include "spawned_process.hpp"
#include "steady.hpp"

namespace system_service {
namespace {

constexpr int recheck_ms = 20;      // for other processes of the group, which send no event
constexpr int room_recheck_ms = 2;  // for room in the sink; it limits the throughput

std::string text_of(int error) { return std::generic_category().message(error); }

/// Rounded up: otherwise a wait would end just before its time and be repeated at once.
int ms_until(std::int64_t at_ns) {
  const std::int64_t ms = (at_ns - steady_ns() + ns_per_ms - 1) / ns_per_ms;
  return static_cast<int>(std::clamp<std::int64_t>(ms, 0, 60'000));
}

std::vector<std::string> with_variables(std::vector<std::string> environment,
                                        const std::vector<std::string>& variables) {
  for (const std::string& variable : variables) {
    const std::string_view name = std::string_view(variable).substr(0, variable.find('=') + 1);
    std::erase_if(environment, [&](const std::string& each) { return each.starts_with(name); });
    environment.push_back(variable);
  }
  return environment;
}

}  // namespace

/// Passes output on to the sink of a request, without its secrets.
class MaskedSink {
 public:
  explicit MaskedSink(const CommandRequest& request) : sink_(request.sink.get()) {
    for (const std::string& value : request.secret_values) mask_.add(value);
    for (const std::string& name : request.secrets)
      for (const std::string_view variable : request.variables)
        if (variable.starts_with(name + '=')) mask_.add(variable.substr(name.size() + 1));
  }

  /// No bytes: the stream has ended.
  void write(bool is_stderr, std::string_view bytes) {
    std::string shown;
    if (!is_stderr) out_read_ += bytes.size();
    if (!mask_.empty()) bytes = shown = mask_.apply(bytes, is_stderr ? err_ : out_, bytes.empty());
    if (!is_stderr) out_shown_ += bytes.size();
    if (!bytes.empty()) sink_->write(is_stderr, bytes);
  }

  /// After the end of stdout. A mark is shorter than any secret that it replaces.
  [[nodiscard]] bool has_masked_out() const { return out_shown_ != out_read_; }

 private:
  CommandSink* sink_;
  p2p::SecretMask mask_;
  p2p::SecretMask::Stream out_, err_;
  std::uint64_t out_read_ = 0, out_shown_ = 0;  // bytes
};

Command::Command(CommandRequest request, const std::vector<std::string>& environment, CommandGuard& guard,
                 CommandLimits limits)
    : request_(std::move(request)),
      environment_(environment),
      guard_(guard),
      limits_(limits),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      out_(request_.max_output),
      err_(request_.max_output) {}

void Command::stop() {
  StopRequest none = StopRequest::none;
  if (!stop_request_.compare_exchange_strong(none, StopRequest::stop)) return;
  (void)::eventfd_write(wake_.get(), 1);
}

void Command::kill() {
  if (stop_request_.exchange(StopRequest::kill) != StopRequest::kill) (void)::eventfd_write(wake_.get(), 1);
}

void Command::run() {
  const std::int64_t started = steady_ns();
  MaskedSink sink(request_);
  sink_ = &sink;
  if (start()) {
    const std::int64_t deadline = started + request_.timeout_ms * ns_per_ms;
    phase_ends_ns_ = deadline;
    wait_for_end();
    if (outcome_.end == CommandOutcome::End::ended) {
      processes_.reap_leader();
      if (end_jobs(Filters::spare)) wait_for_filters(deadline);
    }
    end_group();
  }
  for (const bool is_stderr : {false, true}) sink.write(is_stderr, {});
  outcome_.is_out_masked = sink.has_masked_out();
  sink_ = nullptr;
  report(started);
}

bool Command::start() {
  using End = CommandOutcome::End;
  const Descriptor directory(::open(request_.working_dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!directory) return fail_start(End::no_directory, errno);
  if (const int error = guard_.ensure_running(); error != 0) return fail_start(End::not_started, error);
  const pid_t guard = guard_.pid();
  pid_t announced_to = 0;
  const Descriptor to_guard = guard_.connection();
  if (!to_guard) return fail_start(End::not_started, errno);
  const auto prepare = [&] {
    pid_ = ::getpid();
    if (CommandGuard::announce_self(to_guard)) announced_to = guard;
    return !request_.prepare || request_.prepare();
  };
  auto spawned =
      spawn_process(request_.arguments, directory, with_variables(environment_, request_.variables),
                    request_.input ? request_.input->pipe.get() : -1, prepare);
  if (request_.input) request_.input->pipe.reset();
  if (!spawned) {
    if (pid_ > 0) guard_.forget(pid_);
    const bool directory_closed =
        spawned.error() == EACCES && request_.working_dir != "/";  // the program may be executed by everyone
    return fail_start(directory_closed ? End::no_directory : End::not_started, spawned.error());
  }
  pid_ = spawned->pid;
  processes_ = CommandProcesses(pid_);
  guard_.watch(pid_, announced_to);
  process_ = std::move(spawned->process);
  out_pipe_ = std::move(spawned->out);
  err_pipe_ = std::move(spawned->err);
  outcome_.end = End::ended;
  return true;
}

bool Command::fail_start(CommandOutcome::End end, int error) {
  outcome_.end = end;
  outcome_.failure = text_of(error);
  if (end == CommandOutcome::End::not_started)  // it may be the interpreter that a script names
    outcome_.failure.insert(0, request_.arguments.front() + ": ");
  return false;
}

bool Command::is_finished() const noexcept {
  return phase_ == Phase::abandoned || (exited_ && !out_pipe_ && !err_pipe_);
}

void Command::wait_for_end() {
  while (!is_finished()) {
    // Once the program has been ended, the rest of its group is looked for again and again.
    poll_once(phase_ != Phase::running && exited_ ? recheck_ms : 60'000);
    handle_stop_request();
    if (is_finished()) return;
    // A background job may still hold the pipes open after the program's end.
    if (phase_ != Phase::running && exited_ && !processes_.any_is_alive()) return drain_pipes();
    if (steady_ns() < phase_ends_ns_) continue;
    if (phase_ == Phase::running && exited_) return drain_pipes();
    if (phase_ == Phase::running) outcome_.end = CommandOutcome::End::timed_out;
    enter_phase(static_cast<Phase>(static_cast<int>(phase_) + 1));
  }
}

/// As ssh does, waits until process substitutions have passed on the last output. A background job that merely got its
/// input from a pipe looks the same, so silence ends the wait. The time limit and `stop` still apply.
void Command::wait_for_filters(std::int64_t deadline_ns) {
  constexpr int idle_checks_until_kill = 10;  // a filter may be working on what it has just read
  phase_ends_ns_ = deadline_ns;
  last_output_ns_ = steady_ns();
  for (int idle_checks = 0; idle_checks < idle_checks_until_kill;) {
    const std::int64_t next_check = steady_ns() + recheck_ms * ns_per_ms;
    while (steady_ns() < std::min(next_check, deadline_ns) && phase_ == Phase::running) {
      poll_once(ms_until(next_check));
      handle_stop_request();
    }
    const FilterState state = filter_state(pid_);
    if (state == FilterState::none) break;
    const bool is_open = out_pipe_ || err_pipe_, is_late = steady_ns() >= deadline_ns;
    if (phase_ == Phase::running && is_late && is_open) {
      outcome_.end = CommandOutcome::End::timed_out;
      enter_phase(Phase::terminating);
    }
    if (phase_ != Phase::running) return wait_for_end();
    const bool is_held_back = request_.sink != nullptr && !request_.sink->has_room();
    if (is_held_back) last_output_ns_ = steady_ns();
    const std::int64_t silence_ms = is_open ? limits_.filter_silence_ms : limits_.closed_filter_ms;
    if (is_late || steady_ns() - last_output_ns_ >= silence_ms * ns_per_ms) {
      outcome_.is_filter_cut = is_open;
      break;
    }
    idle_checks = state == FilterState::idle && !is_held_back ? idle_checks + 1 : 0;
  }
  (void)end_jobs(Filters::kill);
}

void Command::poll_once(int longest_ms) {
  const bool may_read = request_.sink == nullptr || request_.sink->has_room();
  pollfd watched[] = {{may_read ? out_pipe_.get() : -1, POLLIN, 0},
                      {may_read ? err_pipe_.get() : -1, POLLIN, 0},
                      {exited_ ? -1 : process_.get(), POLLIN, 0},
                      {wake_.get(), POLLIN, 0}};
  if (!may_read) longest_ms = std::min(longest_ms, room_recheck_ms);
  if (::poll(watched, std::size(watched), std::min(ms_until(phase_ends_ns_), longest_ms)) <= 0) return;
  if (watched[0].revents != 0) read_from(out_pipe_, out_);
  if (watched[1].revents != 0) read_from(err_pipe_, err_);
  if (watched[2].revents == 0) return;
  exited_ = true;
  if (phase_ == Phase::running) phase_ends_ns_ = steady_ns() + limits_.drain_ms * ns_per_ms;
}

/// Reads one piece at a time, so that the time limit is checked even if the command writes without end. True
/// when there may be more.
bool Command::read_from(Descriptor& pipe, CapturedOutput& into) {
  char piece[65536];
  const ssize_t got = ::read(pipe.get(), piece, sizeof piece);
  if (got > 0) last_output_ns_ = steady_ns();
  if (got > 0 && request_.sink != nullptr)
    sink_->write(&into == &err_, {piece, static_cast<std::size_t>(got)});
  else if (got > 0)
    into.append({piece, static_cast<std::size_t>(got)});
  else if (got == 0 || (errno != EINTR && errno != EAGAIN))
    pipe.reset();
  return got > 0;
}

void Command::drain_pipes() {
  drain_pipe(out_pipe_, out_);
  drain_pipe(err_pipe_, err_);
}

/// Reads no more than a pipe holds, so that this ends even if the command writes without end.
void Command::drain_pipe(Descriptor& pipe, CapturedOutput& into) {
  constexpr int most_pieces = 16;
  for (int i = 0; pipe && i < most_pieces; ++i)
    if (!read_from(pipe, into)) return;
}

void Command::handle_stop_request() {
  eventfd_t count = 0;
  (void)::eventfd_read(wake_.get(), &count);
  const StopRequest request = stop_request_.load();
  if (request == StopRequest::none || phase_ >= Phase::killing) return;
  if (phase_ == Phase::running) outcome_.end = CommandOutcome::End::stopped;
  if (request == StopRequest::kill)
    enter_phase(Phase::killing);
  else if (phase_ == Phase::running)
    enter_phase(Phase::terminating);
}

void Command::enter_phase(Phase phase) {
  if (phase == Phase::terminating && request_.input && request_.input->is_incomplete) phase = Phase::killing;
  phase_ = phase;
  if (phase == Phase::terminating) {
    processes_.signal(SIGTERM);
    phase_ends_ns_ = steady_ns() + limits_.grace_ms * ns_per_ms;
  } else if (phase == Phase::killing) {
    processes_.signal(SIGKILL);
    phase_ends_ns_ = steady_ns() + limits_.final_read_ms * ns_per_ms;
  }
}

void Command::end_group() {
  if (outcome_.end == CommandOutcome::End::ended)
    drain_pipes();  // what background jobs wrote before they ended
  else
    processes_.signal(SIGKILL);
  guard_.forget(pid_);
  discard_further_output(std::move(out_pipe_), environment_);
  discard_further_output(std::move(err_pipe_), environment_);
  // A process that SIGKILL has not ended yet hangs in the kernel. It is not waited for.
  outcome_.return_code = processes_.reap_leader();
}

bool Command::end_jobs(Filters filters) {
  const auto pause = [this](int ms) {
    pollfd stop{wake_.get(), POLLIN, 0};
    return ::poll(&stop, 1, ms) == 0;
  };
  return end_background_jobs(pid_, filters, limits_.settle_ms, pause, outcome_.ended_jobs);
}

void Command::report(std::int64_t started_ns) {
  outcome_.out = out_.text();
  outcome_.err = err_.text();
  outcome_.out_bytes_if_not_utf8 = out_.bytes_if_not_utf8();
  outcome_.err_bytes_if_not_utf8 = err_.bytes_if_not_utf8();
  outcome_.out_bytes = out_.written();
  outcome_.err_bytes = err_.written();
  outcome_.out_truncated = out_.truncated();
  outcome_.err_truncated = err_.truncated();
  outcome_.duration_ms = (steady_ns() - started_ns) / ns_per_ms;
}

}  // namespace system_service
