// Histogram: counts values by upper bounds. Threads: one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace p2p {

class Histogram {
 public:
  /// `bounds` must be ascending.
  explicit Histogram(std::vector<double> bounds) : bounds_(std::move(bounds)), counts_(bounds_.size() + 1) {}

  void add(double value) {
    ++counts_[static_cast<std::size_t>(std::ranges::lower_bound(bounds_, value) - bounds_.begin())];
    ++count_;
    sum_ += value;
  }

  [[nodiscard]] const std::vector<double>& bounds() const noexcept { return bounds_; }
  /// For each bound, the values above the previous bound; the last element: those above all bounds.
  [[nodiscard]] const std::vector<std::uint64_t>& counts() const noexcept { return counts_; }
  [[nodiscard]] std::uint64_t count() const noexcept { return count_; }
  [[nodiscard]] double sum() const noexcept { return sum_; }

 private:
  std::vector<double> bounds_;
  std::vector<std::uint64_t> counts_;
  std::uint64_t count_ = 0;
  double sum_ = 0;
};

}  // namespace p2p
