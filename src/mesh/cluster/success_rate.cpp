#include "cluster/success_rate.hpp"

#include <algorithm>
#include <array>

namespace p2p {
namespace {

constexpr double result_weight = 0.1;

/// Shorter pauses notice a repair sooner, and lose more calls until then.
struct TrialPause {
  std::chrono::seconds time;
  std::uint64_t calls;
};
constexpr std::array trial_pauses{TrialPause{std::chrono::seconds(5), 100},
                                  TrialPause{std::chrono::seconds(20), 10}};
constexpr std::chrono::minutes longest_trial{2};  // a stream may never end

}  // namespace

void SuccessRate::succeeded() noexcept {
  value_ += result_weight * (1 - value_);
  has_just_failed_ = false;
  trial_ = Trial::due;
}

void SuccessRate::failed(Instant now) noexcept {
  value_ -= result_weight * value_;
  has_just_failed_ = true;
  failed_at_ = now;
  set_trial(Trial::waiting, now);
}

void SuccessRate::ended_undecided(Instant now) noexcept {
  if (trial_ == Trial::running) set_trial(has_just_failed_ ? Trial::waiting : Trial::due, now);
}

bool SuccessRate::take_trial(double best, Instant now) noexcept {
  ++calls_since_;
  if (!(has_just_failed_ || is_skipped(value_, best)) || !is_trial_due(now)) return false;
  set_trial(Trial::running, now);
  return true;
}

void SuccessRate::set_trial(Trial trial, Instant now) noexcept {
  trial_ = trial;
  trial_since_ = now;
  calls_since_ = 0;
}

bool SuccessRate::is_trial_due(Instant now) const noexcept {
  if (trial_ == Trial::due) return true;
  if (trial_ == Trial::running) return now - trial_since_ >= longest_trial;
  return std::ranges::any_of(trial_pauses, [&](const TrialPause& pause) {
    return now - trial_since_ >= pause.time && calls_since_ >= pause.calls;
  });
}

}  // namespace p2p
