// Sampler: reads system metrics once per interval on a thread of its own, so that calls return the latest
// sample at once.
//
// A service may normally not have a thread that outlives a call. This one may, because the built-in service
// is never unloaded.
//
// Threads: `newest` and `interval_ms` any; the rest the home loop. `stop` joins the thread. The callback of
//          `on_sample` runs on the sampler's thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "metrics_calculator.hpp"
#include "proc_reader.hpp"

namespace system_service {

struct SamplerSettings {
  /// Shorter gives more detail and costs more: each reading takes some 0.05 ms of CPU. Limited to 250 ms to
  /// 60 s.
  std::int64_t interval_ms = 1000;
  /// Listing all processes costs more than everything else, so they are counted only once in this many
  /// readings. On a machine with many processes the pause is longer, up to 60 readings.
  std::int64_t ticks_a_process_count = 5;
  std::string proc = "/proc";
};

class Sampler {
 public:
  explicit Sampler(SamplerSettings settings = {});
  Sampler(const Sampler&) = delete;
  Sampler& operator=(const Sampler&) = delete;
  ~Sampler();

  /// Call before `start`: `callback` is called with each sample once it can be read.
  void on_sample(std::function<void(const Sample&)> callback) { on_sample_ = std::move(callback); }
  /// Takes the first sample before it returns, then continues in the background.
  void start();
  void stop();

  /// A copy of the latest sample.
  [[nodiscard]] Sample newest() const;
  [[nodiscard]] std::int64_t interval_ms() const noexcept { return interval_ms_; }
  /// The value is limited to the valid range. Also applies to a running sampler.
  void set_interval_ms(std::int64_t interval_ms);

 private:
  void take_sample();
  void run();

  const SamplerSettings settings_;
  ProcReader reader_;
  MetricsCalculator calculator_;
  std::function<void(const Sample&)> on_sample_;
  std::int64_t ticks_until_count_ = 0;
  std::atomic<std::int64_t> interval_ms_;

  mutable std::mutex mutex_;  // protects the members below
  Sample published_;
  bool stopping_ = false, interval_changed_ = false;
  std::condition_variable wake_;
  std::thread thread_;
};

}  // namespace system_service
