// SuccessRate: how this node's recent calls of one method have fared on one node.
//
// The rate starts at 1, and each result moves it a tenth of the way. A copy is skipped while its rate is below two
// thirds of the best one. A fixed threshold would not do, because bad input lowers the rates of all copies alike.
//
// A copy that is skipped, or whose last call failed, gets one trial call at a time: some seconds after a failure, and at
// once after a success. Trials also wait for a number of other calls, or a method that is rarely called would consist
// of trials.
//
// Pure. Threads: one.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/time/clock.hpp"

namespace p2p {

class SuccessRate {
 public:
  void succeeded() noexcept;
  void failed(Instant now) noexcept;
  /// A call has ended in a way that says nothing about the copy.
  void ended_undecided(Instant now) noexcept;
  /// Call it for each call that the copy could get. True: this call is its trial.
  [[nodiscard]] bool take_trial(double best, Instant now) noexcept;
  /// Calls for which `take_trial` was not asked.
  void count_calls(std::uint64_t calls) noexcept { calls_since_ += calls; }

  [[nodiscard]] double value() const noexcept { return value_; }
  [[nodiscard]] static bool is_skipped(double rate, double best) noexcept { return 3 * rate < 2 * best; }
  [[nodiscard]] bool has_just_failed() const noexcept { return has_just_failed_; }
  [[nodiscard]] Instant failed_at() const noexcept { return failed_at_; }
  /// Whether the failures are so long ago that the rate need not be kept.
  [[nodiscard]] bool has_recovered() const noexcept { return value_ > 0.99; }

 private:
  enum class Trial : std::uint8_t { due, waiting, running };
  void set_trial(Trial trial, Instant now) noexcept;
  [[nodiscard]] bool is_trial_due(Instant now) const noexcept;

  double value_ = 1;
  bool has_just_failed_ = false;
  Trial trial_ = Trial::due;
  Instant failed_at_{}, trial_since_{};
  std::uint64_t calls_since_ = 0;
};

}  // namespace p2p
