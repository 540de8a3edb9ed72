// DeliveryHistory: how one subscriber has fared with one event that this node delivers. It decides when failures are
// logged, and when they are a problem; docs/reference/events.md has the rules. Its size is constant.
//
// Pure. Threads: one.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/time/clock.hpp"

namespace p2p {

struct FailedDelivery {
  enum class Kind : std::uint8_t {
    rejected,  ///< the handler has failed
    missed     ///< the event has not reached it
  };
  Kind kind = Kind::rejected;
  std::string cause;   ///< a few words, which are the same for equal failures
  std::string detail;  ///< for the log
};

class DeliveryHistory {
 public:
  using Kind = FailedDelivery::Kind;
  static constexpr std::size_t repeated = 3;
  static constexpr std::chrono::seconds log_interval{60};
  static constexpr std::chrono::seconds restart_time{30};  ///< a subscriber may miss events for this long
  static constexpr std::chrono::minutes relapse_window{5};
  static constexpr std::chrono::hours problem_lifetime{1};  ///< after the last failure

  struct Line {
    std::string detail;   ///< of the last failure
    std::uint64_t count;  ///< failures since the previous line
  };

  void succeed();
  void fail(FailedDelivery failure, Instant now);
  /// Whether some copy of the subscriber is running. Its return ends a series of missed events.
  void set_running(bool is_running);

  /// Null unless it is a problem.
  [[nodiscard]] const FailedDelivery* problem(Instant now) const;
  /// The first failure is due at once, and later ones together after `log_interval`.
  [[nodiscard]] std::optional<Line> take_line(Kind kind, Instant now);

  [[nodiscard]] std::uint64_t successes() const { return successes_; }
  [[nodiscard]] std::uint64_t failures(Kind kind) const { return of(kind).count; }

 private:
  struct Failures {
    FailedDelivery last;
    std::uint64_t count = 0, logged = 0;
    Instant next_line = Instant::min();
  };
  [[nodiscard]] Failures& of(Kind kind) { return kind == Kind::missed ? missed_ : rejected_; }
  [[nodiscard]] const Failures& of(Kind kind) const { return kind == Kind::missed ? missed_ : rejected_; }

  Failures rejected_, missed_;
  std::uint64_t successes_ = 0;
  std::uint64_t rejected_in_a_row_ = 0, missed_in_a_row_ = 0;
  Instant missed_since_{}, last_missed_{}, last_rejected_{};
  /// When the last series of rejections began, the oldest first.
  std::array<Instant, repeated> relapses_{Instant::min(), Instant::min(), Instant::min()};
  bool is_running_ = true;
};

}  // namespace p2p
