// DegradedState: the reasons why this node should get fewer calls, which gossip announces in the tag `deg`. A
// reason is announced at once and withdrawn only when it was absent for a while, so that short changes do not
// spread through the cluster. Pure: the time is an argument.
//
// Several reasons are listed with the worst first: "loop,fd".
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/time/clock.hpp"

namespace p2p {

/// Sorted by severity, the worst first.
enum class DegradedReason : std::uint8_t { loop, mem, fd, sampler };

class DegradedReasons {
 public:
  static constexpr std::array all{DegradedReason::loop, DegradedReason::mem, DegradedReason::fd,
                                  DegradedReason::sampler};

  constexpr DegradedReasons() = default;
  explicit constexpr DegradedReasons(std::uint8_t bits) : bits_(bits) {}
  void add(DegradedReason reason) { bits_ = static_cast<std::uint8_t>(bits_ | bit(reason)); }
  [[nodiscard]] bool has(DegradedReason reason) const { return (bits_ & bit(reason)) != 0; }
  /// All reasons, to compute the longest possible tag.
  [[nodiscard]] static DegradedReasons all_reasons();
  [[nodiscard]] bool empty() const { return bits_ == 0; }
  [[nodiscard]] std::uint8_t bits() const { return bits_; }
  /// "loop,fd"; empty when there is none.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] bool operator==(const DegradedReasons&) const = default;

 private:
  static constexpr unsigned bit(DegradedReason reason) { return 1U << static_cast<unsigned>(reason); }
  std::uint8_t bits_ = 0;
};
/// "loop", "mem", "fd", "sampler".
[[nodiscard]] std::string_view degraded_reason_name(DegradedReason reason) noexcept;

class DegradedState {
 public:
  static constexpr std::chrono::seconds recovery_time{
      3};  ///< a reason is withdrawn after this time without it

  /// `current`: the reasons at the moment. Returns those to announce.
  DegradedReasons update(Instant now, DegradedReasons current);

 private:
  DegradedReasons announced_;
  std::array<Instant, DegradedReasons::all.size()> last_{};  // when each reason was last present
};

}  // namespace p2p
