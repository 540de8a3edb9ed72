// Recorder: turns the readings of the machine's counters into a record for each minute. No I/O and no clock.
//
// The interval between two readings counts for each minute that it overlaps. It stays a gap when the wall clock jumped
// or the machine slept in it, or when it is too long to say what happened when. A counter that went backwards leaves a
// gap in its own series.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include <system/machine_load.hpp>

#include "base/time/clock.hpp"
#include "history/minute_record.hpp"

namespace p2p::history {

class Recorder {
 public:
  /// Above the longest interval of the sampler (system.sample_interval_ms).
  static constexpr std::chrono::seconds max_interval{75};
  /// By how much the wall clock may differ from the steady clock in one interval.
  static constexpr std::chrono::seconds max_clock_step{2};

  /// `at`: when the counters were read. Returns the minutes that this reading ends.
  [[nodiscard]] std::vector<MinuteRecord> add(const system_service::MachineLoad& load, WallTime at);
  /// The next reading does not continue the last one.
  void restart() { last_.reset(); }

  /// The minute that has not ended yet.
  [[nodiscard]] const std::optional<MinuteRecord>& running() const { return running_; }

 private:
  struct Reading {
    system_service::MachineLoad load;
    WallTime at;
  };

  std::optional<Reading> last_;
  std::optional<MinuteRecord> running_;
};

}  // namespace p2p::history
