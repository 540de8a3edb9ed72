// UsageHistory: the CPU and memory of the processes of each service on this node, for the last hour in steps of ten seconds and
// for the last day in steps of four minutes. Steps begin at multiples of their length, so those of all nodes coincide.
//
// Threads: the main loop.
// Limits:  in memory only; about 23 KiB for each service that has had a process during the last day.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include <p2p/value.hpp>

#include "framework/process_watch.hpp"

namespace p2p {

class UsageHistory {
 public:
  static constexpr std::int64_t max_steps = 360;
  static constexpr std::array<std::chrono::seconds, 2> step_lengths{std::chrono::seconds(10),
                                                                    std::chrono::minutes(4)};

  /// Call it once a second.
  void add(const std::map<std::string, ProcessWatch::Usage>& usage, WallTime now);
  /// {"cpu_percent", "memory_bytes"}: the average and the peak of `steps` steps, oldest first, with null where no process ran.
  /// Null if none ran at all, or `length` is none of `step_lengths`. `first` counts steps since 1970.
  [[nodiscard]] Value read(const std::string& folder, std::chrono::seconds length, std::int64_t first,
                           std::int64_t steps) const;

 private:
  struct Step {
    std::int64_t number = 0;
    double cpu_sum = 0;
    std::int64_t cpu_samples = 0, peak_bytes = 0;
  };
  using Series = std::map<std::string, std::deque<Step>>;  // by folder, oldest first

  std::array<Series, step_lengths.size()> series_;
};

}  // namespace p2p
