#include "config/gossip_timing.hpp"

#include <algorithm>

#include "base/time/units.hpp"

namespace p2p {
namespace {

using Span = std::chrono::milliseconds;

constexpr int detection_probes = 20;
constexpr Span min_detection_time{20'000};

Span detection_time(const GossipTiming& timing) {
  return std::max(min_detection_time, detection_probes * timing.probe_interval);
}

/// For the smallest clusters; it grows with the number of nodes.
Span min_suspicion(const GossipTiming& timing) {
  return gossip::SwimConfig{}.suspicion_mult * timing.probe_interval;
}

}  // namespace

Result<void> check_gossip_timing(const GossipTiming& timing) {
  if (timing.probe_timeout >= timing.probe_interval)
    return fail(Errc::invalid_params, "gossip.probe_timeout is " + duration_text(timing.probe_timeout) +
                                          ": it must be less than gossip.probe_interval, which is " +
                                          duration_text(timing.probe_interval));
  if (const Span least = detection_time(timing) + min_suspicion(timing); timing.failure_timeout < least)
    return fail(Errc::invalid_params, "gossip.failure_timeout is " + duration_text(timing.failure_timeout) +
                                          ": with gossip.probe_interval " +
                                          duration_text(timing.probe_interval) + " it must be at least " +
                                          duration_text(least));
  return {};
}

gossip::SerfConfig serf_config(const GossipTiming& timing) {
  gossip::SerfConfig config;
  gossip::SwimConfig& swim = config.swim;
  swim.probe_interval_ms = timing.probe_interval.count();
  swim.probe_timeout_ms = timing.probe_timeout.count();
  swim.suspicion_max_ms = (timing.failure_timeout - detection_time(timing)).count();
  swim.gossip_interval_ms = timing.spread_interval.count();
  swim.gossip_nodes = static_cast<std::uint32_t>(timing.spread_nodes);
  swim.push_pull_interval_ms = timing.interval.count();
  swim.forget_ms = timing.reap_after.count();
  return config;
}

}  // namespace p2p
