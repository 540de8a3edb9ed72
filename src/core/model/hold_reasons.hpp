// Why a backup or restore keeps a copy stopped. Such a copy starts again by itself, so no advice may tell the user to enable it.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr const char* held_for_backup = "stopped while its data is being backed up";
inline constexpr const char* held_for_restore = "stopped while its data is being restored";
inline constexpr const char* held_for_recovery =
    "stopped until an interrupted restore has been completed or undone";

[[nodiscard]] constexpr bool names_hold(std::string_view text) {
  return text.contains(held_for_backup) || text.contains(held_for_restore) ||
         text.contains(held_for_recovery);
}

}  // namespace p2p
