// MetricsCalculator: computes system metrics from the texts of /proc and the time. It does no I/O and has no
// clock.
//
// Percentages refer to the time between the last two updates. After the first update, and when counters were
// reset, they refer to the time since boot; `sample_window_ms` shows which.
//
// Threads: one at a time. Allocates only when the number of cores grows.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <system/api.hpp>

#include "proc_texts.hpp"
#include "text_scan.hpp"

namespace system_service {

struct Sample {
  std::int64_t at_ns = 0;      ///< steady time of the reading
  std::int64_t boot_time = 0;  ///< seconds since the epoch
  CpuTimes cpu;                ///< of all cores
  SystemMetrics metrics;       ///< without timestamp, sample_age_ms and limits, which are set for each call
};

/// Counters that never decrease: when a source restarts from zero or an interface disappears, the sum keeps
/// its value.
template <std::size_t N>
class MonotonicCounters {
 public:
  [[nodiscard]] std::array<std::int64_t, N> update(const std::array<std::int64_t, N>& raw) {
    std::array<std::int64_t, N> shown{};
    for (std::size_t i = 0; i < N; ++i) {
      if (raw[i] < last_[i]) offsets_[i] = sum(offsets_[i], last_[i] - raw[i]);
      last_[i] = raw[i];
      shown[i] = sum(raw[i], offsets_[i]);
    }
    return shown;
  }

 private:
  std::array<std::int64_t, N> last_{}, offsets_{};
};

class MetricsCalculator {
 public:
  /// An update sooner than this after the last is skipped: the kernel counts in steps of 10 ms, so the result
  /// would be inaccurate.
  static constexpr std::int64_t min_window_ns = 100'000'000;

  /// `now_ns` is steady time, which begins at boot on Linux. False when the update was skipped.
  bool update(const ProcTexts& texts, std::int64_t now_ns);
  void set_process_count(std::int64_t count) noexcept { sample_.metrics.process_count = count; }

  [[nodiscard]] const Sample& newest() const noexcept { return sample_; }

 private:
  void update_cpu(std::int64_t now_ns);
  [[nodiscard]] const CoreTimes* previous_core(std::int64_t core_id, std::size_t& from) const;

  Sample sample_;
  CpuReading now_, last_;
  MonotonicCounters<9> disks_;
  MonotonicCounters<8> networks_;
};

}  // namespace system_service
