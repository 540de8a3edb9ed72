// RestartTimer: decides when one unhealthy copy is due for a restart, and for how long it then keeps its turn.
//
// Pure. Threads: the caller's.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "base/time/clock.hpp"

namespace p2p {

class RestartTimer {
 public:
  static constexpr std::chrono::hours longest_pause{1};
  /// A copy that has been healthy for this long begins with the shortest pause again.
  static constexpr std::chrono::minutes time_to_recover{10};
  /// A copy that does not come back keeps the others from following it for this long.
  static constexpr std::chrono::minutes longest_failed_turn{10};

  enum class Condition {
    healthy,  ///< perhaps with a warning
    unhealthy,
    starting,  ///< or stopping or warming up, each of which has a time limit
    unknown,   ///< it has failed, waits for another service, or has no result of its check
    stopped    ///< on purpose
  };
  struct Copy {
    Condition condition = Condition::healthy;
    std::string version{};                           ///< empty while none runs
    std::chrono::milliseconds first_pause{};         ///< restart.if_unhealthy_for; positive
    std::chrono::milliseconds replace_unhealthy{0};  ///< of its deployment
  };

  /// Call it once a second, and before `is_due`.
  void observe(const Copy& copy, Instant now);
  [[nodiscard]] bool is_due(Instant now) const;
  void note_restart(Instant now);

  /// Whether the last restart still needs its turn.
  [[nodiscard]] bool is_restarting() const noexcept { return restarted_at_.has_value(); }
  /// Since the copy last recovered.
  [[nodiscard]] unsigned restarts() const noexcept { return restarts_; }
  /// For how long the copy must be unhealthy before its next restart.
  [[nodiscard]] std::chrono::milliseconds pause() const;

 private:
  Copy copy_{.condition = Condition::unknown};
  std::string version_;  // that ran last
  Instant since_{};      // of its condition
  std::optional<Instant> restarted_at_;
  unsigned restarts_ = 0;
};

}  // namespace p2p
