#include "gossip/suspicion.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace p2p::gossip {

Suspicion::Timing Suspicion::Timing::for_cluster(const SwimConfig& config, std::size_t n) {
  Timing terms;
  if (config.suspicion_mult > 2 && n >= config.suspicion_mult)
    terms.confirmations = config.suspicion_mult - 2;
  const double size = std::max(1.0, std::log10(static_cast<double>(std::max<std::size_t>(1, n))));
  const auto thousandths = static_cast<std::int64_t>(size * 1000);
  terms.min_timeout = config.suspicion_mult * thousandths * config.probe_interval_ms;  // ms * 1000 = us
  terms.max_timeout = std::max(terms.min_timeout, std::min(config.suspicion_max_ms * milliseconds_us,
                                                           config.suspicion_max_mult * terms.min_timeout));
  terms.final_ping_lead = std::min(config.probe_timeout_ms * milliseconds_us, terms.min_timeout);
  return terms;
}

Suspicion::Suspicion(Timing terms, std::string accuser, TimePoint now)
    : timing_(terms),
      started_at_(now),
      deadline_(now + (terms.confirmations > 0 ? terms.max_timeout : terms.min_timeout)) {
  accusers_.push_back(std::move(accuser));
}

bool Suspicion::confirm(std::string_view accuser) {
  if (accusers_.size() > timing_.confirmations) return false;
  if (std::ranges::find(accusers_, accuser) != accusers_.end()) return false;
  accusers_.emplace_back(accuser);
  const double share =
      std::log(static_cast<double>(accusers_.size())) / std::log(timing_.confirmations + 1.0);
  const double wait = static_cast<double>(timing_.max_timeout) -
                      share * static_cast<double>(timing_.max_timeout - timing_.min_timeout);
  const TimePoint whole_ms = static_cast<TimePoint>(std::floor(wait / milliseconds_us)) * milliseconds_us;
  deadline_ = started_at_ + std::max(timing_.min_timeout, whole_ms);
  return true;
}

}  // namespace p2p::gossip
