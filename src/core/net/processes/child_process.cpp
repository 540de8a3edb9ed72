#include "net/processes/child_process.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>

#include <fcntl.h>
#include <poll.h>

#include "base/processes/process_limits.hpp"
#include "base/threads/pool_job.hpp"
#include "net/impl/child_exec.hpp"
#include "net/loop/fd_watch.hpp"
#include "net/loop/native.hpp"

namespace p2p {

struct ChildProcess::Impl {
  Impl(Loop& loop_in, const ChildSpec& spec, Done done_in)
      : loop(loop_in),
        done(std::move(done_in)),
        capture_limit(spec.capture_limit),
        began(loop.clock().now()) {
    if (spec.time_limit.count() > 0)
      timer = loop.post_at(began + spec.time_limit, [this] {
        result.timed_out = true;
        signal(SIGKILL);
      });
  }

  ~Impl() { loop.cancel(timer); }

  /// If this is destroyed before, `start` is expired, and the program is not started or killed at once.
  void start_on_pool(ChildPlanPtr plan) {
    const std::weak_ptr<const void> wanted = start;
    auto work = [wanted, plan = std::move(plan)]() mutable -> Result<StartedChild> {
      const ChildPlanPtr once = std::move(plan);  // closes its descriptors here
      if (wanted.expired())
        return fail(Errc::cancelled,
                    "the program was not started, because the operation that needed it was cancelled");
      return run_child_plan(*once);
    };
    run_on_pool(loop, wanted, std::move(work), [this](Result<StartedChild> started) {
      if (started) return watch(*std::move(started));
      result.not_started = std::move(started.error());
      result.exit_code = 127;
      finish();
    });
  }

  void watch(StartedChild started) {
    child = std::move(started);
    if (output) output_watch.emplace(loop, output.get(), [this] { take_output(); });
    exit_watch.emplace(loop, child.pidfd(), [this] { on_exit(); });
  }

  void signal(int number) {
    if (child.pid() > 0) return child.signal(number);
    start = std::make_shared<int>();  // the one that was under way is given up
    result.signal = number;
    loop.post([this, alive = std::weak_ptr(start)] {
      if (!alive.expired()) finish();
    });
  }

  /// False when there is nothing to read now.
  bool read_output() {
    char bytes[16 * 1024];
    const auto size = ::read(output.get(), bytes, sizeof bytes);
    if (size <= 0) {
      if (size == 0 || (errno != EAGAIN && errno != EINTR)) output_watch.reset();
      return false;
    }
    const auto room = capture_limit - result.output.size();
    const auto taken = std::min(room, static_cast<std::size_t>(size));
    result.output.append(bytes, taken);
    result.output_cut = result.output_cut || taken < static_cast<std::size_t>(size);
    return true;
  }
  void take_output() { (void)read_output(); }

  void on_exit() {
    // Asio reuses the state of a closed descriptor, so a new watch can get an event that was meant for an old one.
    if (pollfd ended{child.pidfd(), POLLIN, 0}; ::poll(&ended, 1, 0) != 1) return;
    const auto info = child.kill_and_reap();  // also processes it left running
    (info.si_code == CLD_EXITED ? result.exit_code : result.signal) = info.si_status;
    // Read at most what a pipe holds (64 KiB): a process that left the group may keep writing.
    for (int i = 0; output_watch && i < 64 && read_output(); ++i) {
    }
    finish();
  }

  void finish() {
    result.duration = loop.clock().now() - began;
    loop.cancel(timer);
    output_watch.reset();
    exit_watch.reset();
    std::exchange(done, {})(std::move(result));  // may destroy this
  }

  Loop& loop;
  Done done;
  const std::size_t capture_limit;
  const Instant began;
  Executor::TimerId timer = 0;
  std::shared_ptr<const void> start = std::make_shared<int>();
  StartedChild child;
  UniqueFd output;  // the read end of the pipe, when output is captured
  std::optional<FdWatch> output_watch, exit_watch;
  ChildResult result;
};

Result<std::unique_ptr<ChildProcess>> ChildProcess::start(Loop& loop, const ChildSpec& spec, Done done) {
  UniqueFd read_end, write_end;
  if (spec.output < 0 && spec.output_file.empty()) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0)
      return fail(Errc::unavailable, "cannot create a pipe: " + system_error_text(errno));
    read_end = UniqueFd(ends[0]);
    write_end = UniqueFd(ends[1]);
    ::fcntl(read_end.get(), F_SETFL, O_NONBLOCK);
  }
  auto plan = plan_child(spec, write_end.get());
  if (!plan) return fail(std::move(plan.error()));
  auto impl = std::make_unique<Impl>(loop, spec, std::move(done));
  impl->output = std::move(read_end);
  if (loop.native().has_pool) {
    impl->start_on_pool(*std::move(plan));
  } else {
    auto child = run_child_plan(**plan);
    if (!child) return fail(std::move(child.error()));
    impl->watch(*std::move(child));
  }
  return std::unique_ptr<ChildProcess>(new ChildProcess(std::move(impl)));
}

ChildProcess::ChildProcess(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

ChildProcess::~ChildProcess() = default;

void ChildProcess::cancel() {
  if (!impl_->done) return;
  impl_->result.cancelled = true;
  impl_->signal(SIGKILL);
}

void ChildProcess::signal(int number) {
  if (impl_->done) impl_->signal(number);
}

pid_t ChildProcess::pid() const noexcept { return impl_->child.pid(); }

}  // namespace p2p
