#include "simulated_loop.hpp"

#include <limits>

#include <p2p/testing.hpp>

namespace p2p::detail {
namespace {

constexpr std::uint64_t without_timer = std::numeric_limits<std::uint64_t>::max();
constexpr std::chrono::seconds longest_busy_time{60};
/// A timer that is set so soon after the clock has moved keeps its exact time.
constexpr std::chrono::milliseconds same_instant{50};

}  // namespace

void SimulatedLoop::post(Job job) {
  const std::lock_guard lock(mutex_);
  posted_.push_back(std::move(job));
  was_posted_.notify_one();
}

std::uint64_t SimulatedLoop::post_after(std::int64_t ns, Job job) {
  timers_.emplace(std::pair(now_ + ns, ++last_timer_), Timer{RealClock::now(), std::move(job)});
  return last_timer_;
}

void SimulatedLoop::cancel(std::uint64_t timer) noexcept {
  std::erase_if(timers_, [timer](const auto& entry) { return entry.first.second == timer; });
}

void SimulatedLoop::run_blocking(Job work, Job done) {
  const auto place = threads_.insert(threads_.end(), Thread{RealClock::now(), {}});
  place->thread = std::thread([this, place, work, done] {
    work();
    post([this, place, done] {
      place->thread.join();
      threads_.erase(place);
      done();
    });
  });
}

void SimulatedLoop::wait(Waiting& waiting, std::int64_t after_ns) {
  waiting.owner = this;
  waiting.interrupt = [](Waiting& stopped) {
    auto& loop = *static_cast<SimulatedLoop*>(stopped.owner);
    loop.cancel(stopped.timer);
    loop.wait(stopped, 0);
  };
  waiting.context->waiting = &waiting;
  const bool is_endless = after_ns > std::numeric_limits<std::int64_t>::max() / 2;
  waiting.timer = is_endless ? without_timer : post_after(after_ns, [this, &waiting] { wake(waiting); });
}

void SimulatedLoop::wake(Waiting& waiting) {
  forget(waiting);
  waiting.waiter.resume();
}

void SimulatedLoop::forget(Waiting& waiting) noexcept {
  cancel(std::exchange(waiting.timer, 0));
  waiting.context->waiting = nullptr;
}

void SimulatedLoop::advance(std::int64_t ns) {
  for (const std::int64_t end = now_ + ns;; now_ = next_stop(end)) {
    // A task that starts one job after another would otherwise keep the clock from ever moving.
    const auto latest = RealClock::now() + job_wait_;
    run_ready();
    while (has_threads() && wait_for_post(std::min(latest, threads_.back().began + job_wait_))) run_ready();
    if (now_ == end) return;
  }
}

bool SimulatedLoop::run_until(const std::function<bool()>& is_done, std::int64_t ns, const Context* context) {
  const auto takes_real_time = [&] {
    return has_threads() ||
           (context != nullptr && context->waiting != nullptr && context->waiting->timer == without_timer);
  };
  auto moved = RealClock::now();  // the real time that corresponds to now_
  for (const std::int64_t end = now_ + ns;;) {
    do {
      run_ready();
      if (is_done()) return true;
    } while (takes_real_time() && wait_for_post(moved + std::chrono::nanoseconds(next_stop(end) - now_)));
    if (now_ == end) return false;
    const std::chrono::nanoseconds gap(next_stop(end) - now_);
    if (takes_real_time()) postpone_timers_set_after(moved);
    moved = takes_real_time() ? moved + gap : RealClock::now();
    now_ += gap.count();
  }
}

/// The clock has stood still since `moved`. The real time before a timer was set must not count against it.
void SimulatedLoop::postpone_timers_set_after(RealClock::time_point moved) {
  for (auto& [key, timer] : std::exchange(timers_, {})) {
    const std::chrono::nanoseconds late = std::exchange(timer.set, moved) - moved;
    timers_.emplace(std::pair(key.first + (late > same_instant ? late.count() : 0), key.second),
                    std::move(timer));
  }
}

void SimulatedLoop::run_ready() {
  const auto limit = RealClock::now() + longest_busy_time;
  while (const Job job = take_ready()) {
    job();
    if (RealClock::now() > limit)
      throw ServiceFailure(
          "the service has kept its event loop busy for 60 s; use run_blocking for long work");
  }
}

SimulatedLoop::Job SimulatedLoop::take_ready() {
  const std::lock_guard lock(mutex_);
  if (!posted_.empty()) {
    Job job = std::move(posted_.front());
    posted_.pop_front();
    return job;
  }
  if (timers_.empty() || timers_.begin()->first.first > now_) return {};
  return std::move(timers_.extract(timers_.begin()).mapped().job);
}

bool SimulatedLoop::wait_for_post(RealClock::time_point until) {
  std::unique_lock lock(mutex_);
  return was_posted_.wait_until(lock, until, [this] { return !posted_.empty(); });
}

std::int64_t SimulatedLoop::next_stop(std::int64_t end) const {
  return timers_.empty() ? end : std::min(end, timers_.begin()->first.first);
}

}  // namespace p2p::detail
