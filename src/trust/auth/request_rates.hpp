// RequestRates: how many requests a user may send a second. All tokens of a user count together, on all loops of the
// node. After a pause a user may send twice as many at once.
//
// Limits:  4096 users at a time; those who have paused make room for others, and while nobody has, further users are
//          not limited.
// Threads: any.
#pragma once

#include <chrono>
#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

#include "base/time/clock.hpp"

namespace p2p {

class RequestRates {
 public:
  static constexpr std::size_t max_users = 4096;
  /// Of a low limit, so that a batch of JSON-RPC requests fits.
  static constexpr std::size_t min_at_once = 100;

  struct Refusal {
    std::chrono::nanoseconds wait;  ///< until the same requests fit
    std::size_t limit;              ///< requests a second
    bool is_first;                  ///< of this user for a minute: to be logged
  };

  /// 0: no limit. What users have sent before still counts.
  void set_limit(std::size_t requests_per_second);
  /// Counts `requests` that are sent together; refused ones do not count. `counted` of them were counted before, in a
  /// call of their own.
  [[nodiscard]] std::optional<Refusal> count(const std::string& user, Instant now, std::size_t requests = 1,
                                             std::size_t counted = 0);

 private:
  struct User {
    Instant rested_at{};  // when nothing is left of what was sent: each request delays it by 1 s / limit
    Instant log_again_at{};
  };
  [[nodiscard]] User* find(const std::string& name, Instant now);

  std::mutex mutex_;  // guards all
  std::size_t limit_ = 0;
  std::unordered_map<std::string, User> users_;
};

}  // namespace p2p
