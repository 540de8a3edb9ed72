// Latencies: a histogram of call durations. Buckets are 1.6 % wide, so any number of calls needs 30 KiB.
// Minimum and maximum are exact.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>

namespace p2p {

class Latencies {
 public:
  void add(std::chrono::nanoseconds latency) noexcept;

  [[nodiscard]] std::uint64_t count() const noexcept { return count_; }
  [[nodiscard]] std::chrono::nanoseconds least() const noexcept { return least_; }
  [[nodiscard]] std::chrono::nanoseconds greatest() const noexcept { return greatest_; }
  /// The quantile `share` (0 to 1): 0.99 gives p99. 0 without calls.
  [[nodiscard]] std::chrono::nanoseconds quantile(double share) const noexcept;

 private:
  static constexpr unsigned sub_bits = 6;  ///< 64 buckets for each power of two
  static constexpr std::size_t size = (64 - sub_bits + 1) << sub_bits;
  [[nodiscard]] static std::size_t bucket_of(std::uint64_t ns) noexcept;
  [[nodiscard]] static std::uint64_t middle_of(std::size_t bucket) noexcept;

  std::array<std::uint64_t, size> buckets_{};
  std::uint64_t count_ = 0;
  std::chrono::nanoseconds least_{0}, greatest_{0};
};

}  // namespace p2p
