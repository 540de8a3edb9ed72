// LogGrowth: how much a log would grow in a week, at the rate of the last hour. Time is passed in.
#pragma once

#include <cstdint>
#include <deque>

#include "audit/audit_limits.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class LogGrowth {
 public:
  /// `appended`: all bytes so far. Call it every few seconds.
  void add(Instant now, std::uint64_t appended);
  /// For a log that has `size` bytes now, and whose old files are deleted according to `limits`.
  [[nodiscard]] std::uint64_t in_a_week(const AuditLimits& limits, std::uint64_t size) const;

 private:
  struct Sample {
    Instant at;
    std::uint64_t appended = 0;
  };
  std::deque<Sample> samples_;
};

}  // namespace p2p
