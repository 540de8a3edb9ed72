#include "telemetry/call_activity.hpp"

#include <algorithm>

namespace p2p {
namespace {

/// Counters are read while other threads write them, so a later sum can be smaller by a call or two.
std::uint64_t growth(std::uint64_t before, std::uint64_t now) { return now > before ? now - before : 0; }

}  // namespace

CallActivity::CallActivity(CallStatsTable& calls,
                           const std::vector<std::pair<std::string, std::string>>& ignored)
    : calls_(calls) {
  for (const auto& [service, method] : ignored) ignored_.push_back(calls_.id_of(service, method));
}

CallActivity::Counts CallActivity::count(Instant now) const {
  Counts counts;
  counts.at = now;
  counts.ended = calls_.ended();  // before `started`, as in CallStats::running
  const std::uint64_t succeeded = calls_.succeeded();
  counts.failed = growth(succeeded, counts.ended);
  counts.started = calls_.started();
  const CallStats::Method durations = calls_.durations();
  std::ranges::copy(durations.by_duration, counts.by_duration.begin());
  for (const CallStats::MethodId id : ignored_) {
    const CallStats::Method method = calls_.sum(id);
    counts.started = growth(method.started, counts.started);
    counts.ended = growth(method.ended, counts.ended);
    counts.failed = growth(method.ended - method.by_outcome[0], counts.failed);
    for (std::size_t i = 0; i < counts.by_duration.size(); ++i)
      counts.by_duration[i] = growth(method.by_duration[i], counts.by_duration[i]);
  }
  return counts;
}

void CallActivity::tick(Instant now) {
  past_.push_back(count(now));
  while (past_.size() > 1 && now - past_[1].at >= window) past_.pop_front();
  for (unsigned i = 0; i < calls_.loops(); ++i) calls_.loop(i).time_next_calls(timed_per_second);
}

CallActivity::Figures CallActivity::read(Instant now) const {
  const Counts is = count(now);
  Figures figures;
  figures.running = growth(is.ended, is.started);
  if (past_.empty()) return figures;
  const Counts& was = past_.front();
  const double time = std::max(seconds(now - was.at), 1.0);
  figures.per_second = static_cast<double>(growth(was.ended, is.ended)) / time;
  figures.errors_per_second = static_cast<double>(growth(was.failed, is.failed)) / time;
  CallStats::Method timed;
  for (std::size_t i = 0; i < is.by_duration.size(); ++i) {
    timed.by_duration[i] = growth(was.by_duration[i], is.by_duration[i]);
    figures.has_durations = figures.has_durations || timed.by_duration[i] > 0;
  }
  figures.median_ms = timed.quantile_ns(0.5) / 1e6;
  figures.p95_ms = timed.quantile_ns(0.95) / 1e6;
  return figures;
}

}  // namespace p2p
