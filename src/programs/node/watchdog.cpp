#include "node/watchdog.hpp"

#include <algorithm>
#include <semaphore>

#include <signal.h>
#include <unistd.h>

#include "base/memory/memory_budget.hpp"
#include "base/memory/returned_memory.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

constexpr auto between_measurements = 1s;
constexpr auto between_memory_warnings = 1min;
constexpr auto own_delay_limit = 1s;  // between two checks: the machine was busy or the process was suspended
constexpr auto shutdown_margin = 1s;  // after the drain timeout, to send responses for cancelled calls
constexpr auto stall_limit = 5s;      // a loop that is blocked for this long prevents a normal stop
constexpr auto leave_timeout = 5s;    // for the other nodes to learn that this one leaves
constexpr auto leave_poll_interval = 50ms;  // between checks whether they have
constexpr auto close_timeout = 2s;          // to write the audit log

std::string describe_work(const RunningWork& work) {
  const auto seen = work.sample();
  if (!seen) return "no service code is running";
  if (seen->user.empty()) return "it is running " + seen->text;
  return "it is running " + seen->text + ", called by '" + seen->user + '\'';
}

}  // namespace

Watchdog::Watchdog(const Clock& clock, BlockingPool& pool, Log& log, Hooks hooks)
    : clock_(clock), log_(log), hooks_(std::move(hooks)), thread_(clock, &pool, "watchdog") {}

void Watchdog::start() {
  signals_ = std::make_unique<Signals>(
      thread_.loop(), std::initializer_list<int>{SIGTERM, SIGINT, SIGHUP, SIGCONT},
      [this](int number) { on_signal(number); }, SignalDelivery::loop_thread_only);
  last_check_ = now();
  thread_.loop().post([this] { schedule_check(); });
  thread_.start();
}

void Watchdog::main_loop_ended() {
  std::binary_semaphore done(0);
  thread_.loop().post([this, &done] {
    if (exiting_) return;
    main_loop_ended_ = true;
    done.release();
  });
  done.acquire();
}

void Watchdog::begin_stopping() noexcept {
  std::int64_t never = 0;
  stop_requested_ns_.compare_exchange_strong(never, now().time_since_epoch().count(),
                                             std::memory_order_relaxed);
}

void Watchdog::on_signal(int number) {
  if (number == SIGHUP) return hooks_.reload();
  using Action = StopSignals::Action;
  switch (stop_signals_.receive(number, now(), stop_requested())) {
    case Action::none: return;
    case Action::stop: begin_stopping(); return hooks_.stop(number);
    case Action::end_at_once: end_at_once();
    case Action::end_soon:
      if (end_timer_ == 0)
        end_timer_ = thread_.loop().post_at(now() + StopSignals::window, [this] { end_at_once(); });
      return;
    case Action::stay: thread_.loop().cancel(std::exchange(end_timer_, 0)); return;
  }
}

void Watchdog::end_at_once() {
  for (const Watched& loop : loops_)
    if (!main_loop_ended_ && loop.pulse.time_since_beat() > LoopStall::degraded_after)
      log_.warn("Watchdog", "received a second stop signal while {} is blocked ({}): exiting immediately",
                loop.name, describe_work(loop.work));
  _exit(interrupted_exit);
}

void Watchdog::schedule_check() {
  if (exiting_ || main_loop_ended_) return;
  check();
  thread_.loop().post_at(now() + check_interval, [this] { schedule_check(); });
}

/// If the watchdog itself was delayed, the loops may have been, too: they get another moment.
void Watchdog::check() {
  const Instant at = now();
  was_delayed_ = at - last_check_ > own_delay_limit && !was_delayed_;
  last_check_ = at;
  if (was_delayed_) return;
  DegradedReasons reasons;
  for (Watched& loop : loops_) {
    const auto stalled_for = loop.pulse.time_since_beat();
    if (stalled_for > LoopStall::degraded_after) reasons.add(DegradedReason::loop);
    if (const auto report = loop.stall.update(at, stalled_for)) report_stall(loop, *report);
  }
  if (at - last_measured_ >= between_measurements) {
    last_measured_ = at;
    trim_heap_when_quiet();
    room_ = Headroom::read();
    update_memory_budget(at);
  }
  if (room_.short_of_memory(degraded_reasons().has(DegradedReason::mem))) reasons.add(DegradedReason::mem);
  if (room_.short_of_descriptors(degraded_reasons().has(DegradedReason::fd))) reasons.add(DegradedReason::fd);
  if (hooks_.samples_are_old()) reasons.add(DegradedReason::sampler);
  update_degraded(at, reasons);
  exit_if_stalled(at);
}

void Watchdog::update_memory_budget(Instant at) {
  MemoryBudget& budget = MemoryBudget::process();
  if (room_.memory_bytes) budget.set_free_memory(*room_.memory_bytes);
  keep_memory_reserve();
  const std::uint64_t refused = budget.refused();
  if (refused == reported_refusals_ || at - memory_warned_ < between_memory_warnings) return;
  memory_warned_ = at;
  log_.warn("Watchdog",
            "calls that failed for lack of memory: {}; {} MiB are free; give the node more memory, or "
            "request less data at once",
            refused - std::exchange(reported_refusals_, refused), room_.memory_bytes.value_or(0) >> 20);
}

void Watchdog::report_stall(Watched& loop, const LoopStall::Report& report) {
  if (report.over) {
    const std::string in = loop.stalled_in.empty() ? std::string() : " by " + loop.stalled_in;
    log_.info("Watchdog", "{} is running again; it was blocked for {:.1f} s{}", loop.name,
              seconds(report.time), in);
    if (loop.stalled_in.empty())
      hooks_.node_stalled(std::chrono::duration_cast<std::chrono::milliseconds>(report.time));
    loop.stalled_in.clear();
    return;
  }
  if (const auto seen = loop.work.sample()) loop.stalled_in = seen->text;
  log_.warn("Watchdog", "{} has been blocked for {:.1f} s: {}; everything else on it is waiting", loop.name,
            seconds(report.time), describe_work(loop.work));
}

void Watchdog::update_degraded(Instant at, DegradedReasons reasons) {
  const DegradedReasons before = degraded_reasons(), announced = degraded_.update(at, reasons);
  if (announced == before) return;
  announced_.store(announced.bits(), std::memory_order_relaxed);
  hooks_.degraded_changed(announced.text());
  if (announced.empty()) return log_.info("Watchdog", "this node is no longer degraded");
  std::string why;  // each reason is preceded by ", "
  if (announced.has(DegradedReason::loop)) why += ", loop (an event loop is blocked)";
  if (announced.has(DegradedReason::mem))
    why += fmt::format(", mem ({:.1f} % of memory is free)", 100 * room_.memory_free.value_or(0));
  if (announced.has(DegradedReason::fd))
    why +=
        fmt::format(", fd ({} of {} file descriptors are in use)", room_.descriptors, room_.descriptor_limit);
  if (announced.has(DegradedReason::sampler))
    why += ", sampler (its measurements of CPU and memory are out of date)";
  log_.warn("Watchdog", "this node is degraded: {}; other nodes will send it fewer calls until it recovers",
            why.substr(2));
}

void Watchdog::exit_if_stalled(Instant at) {
  if (!stop_requested()) return;
  const Instant requested_at{std::chrono::nanoseconds(stop_requested_ns_.load(std::memory_order_relaxed))};
  if (at - requested_at < drain_timeout() + shutdown_margin) return;
  const std::chrono::milliseconds cleanup_timeout(cleanup_timeout_ms_.load(std::memory_order_relaxed));
  for (const Watched& loop : loops_)  // the main loop may be in a slow cleanup() of a service
    if (loop.pulse.time_since_beat() >=
        (&loop == loops_.data()
             ? std::max<std::chrono::nanoseconds>({stall_limit, drain_timeout(), cleanup_timeout})
             : stall_limit))
      return exit_without(loop);
}

void Watchdog::exit_without(const Watched& loop) {
  exiting_ = true;
  log_.error(
      "Watchdog",
      "the node is stopping, but {} has been blocked for {:.1f} s ({}): exiting without waiting for it",
      loop.name, seconds(loop.pulse.time_since_beat()), describe_work(loop.work));
  hooks_.leave();
  wait_until_left(now() + leave_timeout);
}

void Watchdog::wait_until_left(Instant until) {
  if (hooks_.has_left() || now() >= until) return close();
  thread_.loop().post_at(now() + leave_poll_interval, [this, until] { wait_until_left(until); });
}

void Watchdog::close() {
  thread_.loop().post_at(now() + close_timeout, [] { _exit(forced_exit); });
  const bool accepted = thread_.loop().run_blocking([this] {
    hooks_.close();
    _exit(forced_exit);
  });
  if (!accepted) _exit(forced_exit);
}

}  // namespace p2p
