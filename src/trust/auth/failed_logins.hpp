// FailedLogins: slows down whoever tries secrets. After ten failures an address waits a second before the next
// attempt, then two, and so on up to 15 minutes. A success ends it.
//
// Only the address counts: by a user's name, strangers could lock that user out.
//
// Limits:  4096 addresses; then those without a current wait are forgotten.
// Threads: one at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class FailedLogins {
 public:
  static constexpr int free_attempts = 10;
  static constexpr std::size_t max_addresses = 4096;
  static constexpr std::chrono::minutes longest_wait{15};

  /// rate_limited with `retry_after` while the address has to wait.
  [[nodiscard]] Result<void> check(const std::string& address, Instant now) const;
  void add(const std::string& address, Instant now);
  void clear(const std::string& address) { failures_.erase(address); }

 private:
  struct Failures {
    int count = 0;
    Instant wait_until{};
  };
  std::map<std::string, Failures> failures_;
};

}  // namespace p2p
