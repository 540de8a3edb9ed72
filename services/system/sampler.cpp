#include "sampler.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "steady.hpp"

namespace system_service {

Sampler::Sampler(SamplerSettings settings) : settings_(std::move(settings)), reader_(settings_.proc) {
  set_interval_ms(settings_.interval_ms);
}

Sampler::~Sampler() { stop(); }

void Sampler::start() {
  take_sample();
  thread_ = std::thread([this] { run(); });
}

void Sampler::stop() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  thread_.join();
  stopping_ = false;  // the thread has ended; it may be started again
}

Sample Sampler::newest() const {
  const std::lock_guard lock(mutex_);
  return published_;
}

void Sampler::set_interval_ms(std::int64_t interval_ms) {
  interval_ms_ = std::clamp<std::int64_t>(interval_ms, 250, 60'000);
  {
    const std::lock_guard lock(mutex_);
    interval_changed_ = true;
  }
  wake_.notify_all();
}

void Sampler::run() {
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    interval_changed_ = false;
    const bool woken = wake_.wait_for(lock, std::chrono::milliseconds(interval_ms_),
                                      [this] { return stopping_ || interval_changed_; });
    if (woken) continue;
    lock.unlock();
    take_sample();
    lock.lock();
  }
}

/// Everything is read and computed before the lock is taken, so a call waits only for a copy of a few hundred
/// bytes.
void Sampler::take_sample() {
  if (--ticks_until_count_ <= 0) {
    constexpr std::int64_t processes_per_tick = 25, max_ticks = 60;
    const std::int64_t count = reader_.count_processes();
    calculator_.set_process_count(count);
    ticks_until_count_ =
        std::max(settings_.ticks_a_process_count, std::min(count / processes_per_tick, max_ticks));
  }
  if (!calculator_.update(reader_.read(), steady_ns())) return;
  {
    const std::lock_guard lock(mutex_);
    published_ = calculator_.newest();  // reuses its memory
  }
  if (on_sample_) on_sample_(calculator_.newest());
}

}  // namespace system_service
