// The files that tell a coordinator that its state may be outdated, so that it pauses all schedules or warns.
#pragma once

#include "state/state_dir.hpp"

namespace p2p {

inline constexpr std::string_view restore_mark_file = "schedules.restored";
/// Begins the content of that file if `recover --pause-schedules` has written it.
inline constexpr std::string_view recovery_mark_prefix = "recovery ";
inline constexpr std::string_view recovery_notice_file = "recovery-notice.json";

/// `id` differs for each restore. False: the cluster has never had a schedule, so nothing was written.
[[nodiscard]] inline Result<bool> mark_schedules_as_restored(const StateDir& state, std::string_view id) {
  std::error_code ignored;
  if (!std::filesystem::exists(state.path() / "schedules.json", ignored)) return false;
  if (auto written = state.write(restore_mark_file, id); !written) return fail(written.error());
  return true;
}

}  // namespace p2p
