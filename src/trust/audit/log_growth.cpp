#include "audit/log_growth.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::chrono::seconds growth_window = std::chrono::hours(1);
// The first minutes of a node are busier than the rest of its week.
constexpr std::chrono::seconds least_growth_window = std::chrono::minutes(10);
constexpr std::uint64_t least_early_growth = std::uint64_t{256} << 10;

}  // namespace

void LogGrowth::add(Instant now, std::uint64_t appended) {
  samples_.push_back({now, appended});
  while (samples_.size() > 1 && now - samples_[1].at >= growth_window) samples_.pop_front();
}

std::uint64_t LogGrowth::in_a_week(const AuditLimits& limits, std::uint64_t size) const {
  if (samples_.empty()) return 0;
  const auto elapsed = std::chrono::floor<std::chrono::seconds>(samples_.back().at - samples_.front().at);
  const std::uint64_t grown = samples_.back().appended - samples_.front().appended;
  if (elapsed < growth_window && grown < least_early_growth) return 0;
  const auto within = [&](std::chrono::seconds time) {
    return grown * static_cast<std::uint64_t>(time / std::max(elapsed, least_growth_window));
  };
  std::uint64_t largest = size + within(std::chrono::weeks(1));
  if (limits.bytes > 0) largest = std::min(largest, limits.bytes);
  // A file holds up to a day.
  if (limits.age.count() > 0) largest = std::min(largest, within(limits.age + std::chrono::days(1)));
  return largest - std::min(largest, size);
}

}  // namespace p2p
