// LeaseRouter: decides which coordinator gets a node's next batch of lease requests, and allows one batch in flight.
//
//   if (const auto attempt = router.begin(coordinators, deadline, now)) send(attempt->to, attempt->timeout);
//   ...
//   if (router.end(has_writer_responded)) send_the_batch_again();
//
// It asks the writer first and, after a failure, the next coordinator, which passes the batch on.
//
// Pure. Threads: any.
#pragma once

#include <algorithm>
#include <span>

#include "leases/lease.hpp"

namespace p2p {

class LeaseRouter {
 public:
  static constexpr std::chrono::seconds shortest_timeout{2}, longest_timeout{5};
  /// How long a path through another coordinator is used before the direct one is tried again.
  static constexpr std::chrono::seconds detour_time{60};

  struct Attempt {
    std::string to;
    LeaseTime timeout;
  };

  /// None while a batch is in flight, or without coordinators. `coordinators`: those to ask, the presumed writer first.
  /// `deadline`: when the first of the leases to be renewed expires; LeaseTime::max() if the batch renews none.
  [[nodiscard]] std::optional<Attempt> begin(std::span<const std::string> coordinators, LeaseTime deadline,
                                             LeaseTime now) {
    if (is_in_flight_ || coordinators.empty()) return std::nullopt;
    if (writer_ != coordinators.front() || (failures_ == 0 && now - writer_asked_at_ >= detour_time)) {
      writer_ = coordinators.front();
      next_ = 0;
      failures_ = 0;
    }
    count_ = coordinators.size();
    next_ %= count_;
    if (next_ == 0) writer_asked_at_ = now;
    is_in_flight_ = true;
    // A coordinator that hangs must leave time for the others.
    return Attempt{coordinators[next_],
                   std::clamp<LeaseTime>((deadline - now) / 4, shortest_timeout, longest_timeout)};
  }

  /// Call it once for each attempt, at the latest after its timeout. Returns whether to send the batch again at once, which
  /// is the case until each coordinator has failed.
  [[nodiscard]] bool end(bool has_writer_responded) {
    is_in_flight_ = false;
    if (has_writer_responded) {
      failures_ = 0;
      return false;
    }
    ++next_;
    return ++failures_ % count_ != 0;
  }

  [[nodiscard]] bool is_in_flight() const noexcept { return is_in_flight_; }

 private:
  std::string writer_;
  LeaseTime writer_asked_at_{};
  std::size_t next_ = 0, count_ = 1, failures_ = 0;
  bool is_in_flight_ = false;
};

}  // namespace p2p
