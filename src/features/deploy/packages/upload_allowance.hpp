// UploadAllowance: limits what a user who deploys by a rule can store on this node in a day. An upload stays for a day even
// if it is never deployed, so without a limit one such user could use up the disk or its inodes.
//
// No I/O and no clock. A restart of the node begins a new day.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class UploadAllowance {
 public:
  struct Amount {
    std::uint64_t files = 0, bytes = 0;
  };
  /// A package of the largest size has about 12,000 chunks, and at most 32,768.
  static constexpr std::uint64_t max_files = 100'000, max_bytes = std::uint64_t{16} << 30;
  static constexpr std::chrono::hours period{24};

  /// What `user` has uploaded in the period that began with their first upload; too_large if that has reached a limit.
  [[nodiscard]] Result<Amount> used_by(const std::string& user, Instant now);
  void add(const std::string& user, Amount amount, Instant now);

 private:
  struct Use {
    Instant until{};
    Amount amount{};
  };
  std::map<std::string, Use> uses_;
};

}  // namespace p2p
