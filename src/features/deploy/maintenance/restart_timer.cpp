#include "deploy/maintenance/restart_timer.hpp"

#include <algorithm>
#include <utility>

#include "base/time/backoff.hpp"

namespace p2p {

void RestartTimer::observe(const Copy& copy, Instant now) {
  const bool is_new_version = !copy.version.empty() && std::exchange(version_, copy.version) != copy.version;
  if (is_new_version || copy.condition != copy_.condition) since_ = now;
  copy_ = copy;
  if (is_new_version || (copy.condition == Condition::healthy && now - since_ >= time_to_recover))
    restarts_ = 0;
  if (!restarted_at_ || copy.condition == Condition::starting) return;
  if (copy.condition != Condition::unknown || now - *restarted_at_ >= longest_failed_turn)
    restarted_at_.reset();
}

bool RestartTimer::is_due(Instant now) const {
  return copy_.condition == Condition::unhealthy && now - since_ >= pause();
}

void RestartTimer::note_restart(Instant now) {
  ++restarts_;
  restarted_at_ = now;
  copy_.condition = Condition::starting;
}

/// The pause doubles, because a restart that has not helped points to a cause outside the service. It must be able to outgrow
/// `replace_unhealthy`, which counts from the last restart. With one minute, and five for `replace_unhealthy`:
///
///  1. The copy is restarted after being unhealthy for one minute, then for two, and then for four.
///  2. The next pause is eight minutes. After five of them, the writer moves the copy to another machine.
std::chrono::milliseconds RestartTimer::pause() const {
  const auto longest =
      std::max<std::chrono::milliseconds>({longest_pause, copy_.first_pause, 2 * copy_.replace_unhealthy});
  return Backoff<std::chrono::milliseconds>{copy_.first_pause, longest}.pause(restarts_);
}

}  // namespace p2p
