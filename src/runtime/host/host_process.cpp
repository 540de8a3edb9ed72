#include "host/host_process.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <utility>

#include <fmt/format.h>
#include <string.h>  // NOLINT: sigabbrev_np is the system's
#include <sys/resource.h>

#include "base/processes/process_limits.hpp"
#include "base/processes/signal_text.hpp"
#include "base/text/readable_output.hpp"
#include "host/process_fence.hpp"
#include "host/stated_level.hpp"

namespace p2p {
namespace {

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define P2P_SANITIZED  // sanitizers reserve terabytes of address space, also in the child processes
#endif
#endif
#ifdef P2P_SANITIZED
constexpr bool sanitized = true;
#else
constexpr bool sanitized = false;
#endif
constexpr std::size_t max_quoted_line = 200;
constexpr double log_lines_per_second = 1000, log_burst = 5000;
constexpr std::chrono::seconds diagnosis_time{1}, cleanup_time{5};

/// The system gives out the lowest free descriptor, so its number tells how many are left.
bool is_for_clients(int descriptor) {
  constexpr std::uint64_t most_kept = 64;
  const std::uint64_t limit = process_limit(RLIMIT_NOFILE);
  return static_cast<std::uint64_t>(descriptor) >= limit - std::min(most_kept, limit / 4);
}

std::string exit_text(const ChildResult& result) {
  if (result.not_started) return "cannot be started: " + result.not_started->message();
  if (result.signal == 0) return fmt::format("exited with status {}", result.exit_code);
  return "was killed by " + signal_text(result.signal);
}

/// "shop" for "Service.shop".
std::string service_of_logger(const std::string& logger) { return logger.substr(logger.find('.') + 1); }

}  // namespace

Result<std::unique_ptr<HostProcess>> HostProcess::start(Loop& loop, Log& log, std::string logger,
                                                        ChildSpec spec,
                                                        const std::optional<AccountSpec>& account,
                                                        AccountProcess::Options options, Ended ended) {
  const ProcessSettings::Limits limits = options.limits;
  std::unique_ptr<HostProcess> host(new HostProcess(loop, log, std::move(logger), limits, std::move(ended)));
  const UniqueFd output = host->output_.take_write_end(), errors = host->errors_.take_write_end();
  if (!output || !errors)
    return fail(Errc::unavailable, "cannot create a pipe: " + system_error_text(EMFILE));
  if (is_for_clients(errors.get()))
    return fail(Errc::unavailable,
                "cannot start another service process, because the remaining file descriptors are reserved "
                "for clients: " +
                    system_error_text(EMFILE));
  spec.output = output.get();
  spec.errors = errors.get();
  spec.time_limit = {};
  if (!sanitized && !account && host->memory_ > 0)
    spec.data_size = static_cast<std::uint64_t>(allocation_limit(host->memory_, 0, 0));
  spec.open_files = static_cast<std::uint64_t>(limits.open_files);
  const auto done = [at = host.get()](const ChildResult& result) { at->on_exit(result); };
  if (account) {
    auto unit = AccountProcess::start(loop, *account, std::move(spec), std::move(options), done);
    if (!unit) return fail(std::move(unit.error()));
    host->unit_ = *std::move(unit);
    return host;
  }
  std::shared_ptr<ProcessFence>& fence = options.fence;
  if (auto added = fence ? fence->add(host.get()) : Result<void>(); !added) return fail(added.error());
  host->fence_ = std::move(fence);
  auto child = ChildProcess::start(loop, spec, done);
  if (!child) return fail(std::move(child.error()));
  host->child_ = *std::move(child);
  host->tell_fence();
  return host;
}

HostProcess::HostProcess(Loop& loop, Log& log, std::string logger, const ProcessSettings::Limits& limits,
                         Ended ended)
    : loop_(loop),
      log_(log),
      logger_(std::move(logger)),
      memory_(limits.memory_mib * 1024 * 1024),
      guard_(limits),
      ended_(std::move(ended)),
      output_(
          loop, [this](std::string_view line) { on_output(LogLevel::info, line); },
          service_of_logger(logger_)),
      errors_(
          loop, [this](std::string_view line) { on_output(LogLevel::warn, line); },
          service_of_logger(logger_)),
      lines_left_(log_burst) {}

HostProcess::~HostProcess() {
  loop_.cancel(timer_);
  child_.reset();
  if (fence_) fence_->remove(this);
}

ProcessSettings::Limits HostProcess::granted(ProcessSettings::Limits wanted) const {
  rlimit files{};
  if (pid() > 0 && ::prlimit(pid(), RLIMIT_NOFILE, nullptr, &files) == 0 &&
      std::cmp_less(files.rlim_max, wanted.open_files))
    wanted.open_files = static_cast<std::int64_t>(files.rlim_max);
  return wanted;
}

/// The pool starts the process, so its id is known a moment later.
void HostProcess::tell_fence() {
  if (!fence_) return;
  pid() > 0 ? fence_->set_group(this, pid()) : after(std::chrono::milliseconds(1), &HostProcess::tell_fence);
}

bool HostProcess::may_log() {
  const Instant now = loop_.clock().coarse_now();
  if (lines_counted_at_ != Instant{})
    lines_left_ = std::min(log_burst, lines_left_ + seconds(now - lines_counted_at_) * log_lines_per_second);
  lines_counted_at_ = now;
  if (lines_left_ < 1) {
    ++lines_dropped_;
    return false;
  }
  lines_left_ -= 1;
  return true;
}

void HostProcess::count_dropped(std::int64_t lines) {
  constexpr std::int64_t max_lines = 1'000'000'000;  // prevents an overflow of the sum
  lines_dropped_ += static_cast<std::uint64_t>(std::min(lines, max_lines));
}

void HostProcess::on_output(LogLevel level, std::string_view written) {
  // A secret may contain a code, or a code may have divided it.
  const std::string line = log_.masked(without_terminal_codes(log_.masked(std::string(written))));
  if (level == LogLevel::warn) remember_line(line);
  if (on_line) on_line(line);
  if (uses_stated_levels_) level = stated_level(line).value_or(level);
  if (log_.enabled(level) && may_log()) log_.write_unfiltered(level, logger_, line);
}

/// Remembers the line that best explains a crash: not indented lines or lines ending in a colon, which belong
/// to others; and a line with "error" is not replaced by one without.
void HostProcess::remember_line(std::string_view line) {
  constexpr std::chrono::seconds long_ago{5};
  const Instant now = loop_.clock().coarse_now();
  if (now - last_line_at_ > long_ago) last_line_.clear();
  const bool is_useful = !line.empty() && !line.starts_with(' ') && !line.ends_with(':');
  const bool has_error = last_line_.find("rror") != std::string::npos;
  if (!is_useful || (has_error && line.find("rror") == line.npos)) return;
  last_line_ = line.substr(0, max_quoted_line);
  last_line_at_ = now;
}

void HostProcess::on_exit(const ChildResult& result) {
  lacks_program_ = result.not_started && result.not_started->code() == Errc::not_found;
  if (result.signal != 0)
    exit_.signal = result.signal;
  else if (!result.not_started)
    exit_.status = result.exit_code;
  if (fence_) std::exchange(fence_, {})->remove(this);
  if (unit_ && why_.empty()) {
    why_ = unit_->end_reason();
    is_out_of_memory_ = unit_->has_ended_out_of_memory();
  }
  output_.finish();
  errors_.finish();
  remember_line({});  // discards an old line
  log_dropped_lines();
  std::exchange(ended_, {})(why_.empty() ? exit_text(result) : why_,
                            std::move(last_line_));  // may destroy this
}

bool HostProcess::is_out_of_memory() {
  const bool is_running = static_cast<bool>(ended_);
  return is_out_of_memory_ || (is_running && why_.empty() && unit_ && !unit_->memory_reason().empty());
}

void HostProcess::log_dropped_lines() {
  if (const std::uint64_t lost = std::exchange(lines_dropped_, 0); lost > 0)
    log_.write_unfiltered(LogLevel::warn, logger_,
                          fmt::format("{} log lines were dropped: the service writes more than 1000 lines "
                                      "per second, which is the limit; make it log less",
                                      lost));
}

void HostProcess::check_limits() {
  log_dropped_lines();
  if (const std::int64_t kills = unit_ ? unit_->take_memory_kills() : 0; kills > 0)
    log_.warn(logger_,
              "the kernel has killed {} of its processes, because the service used too much memory; raise "
              "limits.memory_mib in service.toml",
              kills);
  if (pid() == 0 || std::exchange(is_measuring_, true)) return;
  const bool accepted =
      loop_.run_blocking([this, alive = std::weak_ptr(alive_), loop = &loop_, pid = pid(), most = memory_] {
        GroupUsage usage = measure_group(pid, most);
        usage.tasks = 0;  // limited only under an account
        if (most > 0 && !sanitized) limit_allocations(pid, most, usage.resident_bytes);
        loop->post([this, alive, usage] {
          if (alive.expired()) return;
          is_measuring_ = false;
          sample_ = {loop_.clock().now(), usage.cpu, usage.resident_bytes};
          std::string why = guard_.check(usage, loop_.clock().now());
          if (why.empty()) return;
          if (why_.empty()) is_out_of_memory_ = guard_.is_memory_exceeded();
          kill(std::move(why));
        });
      });
  if (!accepted) is_measuring_ = false;
}

void HostProcess::kill(std::string why) {
  if (why_.empty()) why_ = std::move(why);
  kill_now();
}

void HostProcess::terminate_gracefully(std::string why) {
  if (!why_.empty()) return;
  why_ = std::move(why);
  signal(SIGUSR1);
  after(diagnosis_time, &HostProcess::terminate);
}

void HostProcess::terminate() {
  signal(SIGTERM);
  after(cleanup_time, &HostProcess::kill_now);
}

void HostProcess::after(std::chrono::milliseconds time, void (HostProcess::*step)()) {
  loop_.cancel(timer_);
  timer_ = loop_.post_at(loop_.clock().now() + time, [this, step] {
    timer_ = 0;
    (this->*step)();
  });
}

}  // namespace p2p
