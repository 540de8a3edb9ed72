// The generation of a state directory: a number that each restore and each `coordinators recover` raises. It is at least the
// time of that recovery in microseconds, so one backup that is restored twice gets two generations.
//
// Threads: any.
#pragma once

#include <cstdint>

#include "base/time/clock.hpp"
#include "state/state_dir.hpp"

namespace p2p {

inline constexpr std::string_view generation_file = "generation";

/// 0: there has been no recovery.
[[nodiscard]] Result<std::uint64_t> read_generation(const StateDir& state);
[[nodiscard]] Result<void> raise_generation(const StateDir& state, WallTime now);
[[nodiscard]] std::uint64_t microseconds_of(WallTime time);

/// Differs for each copy of a file; empty when there is no such file.
[[nodiscard]] std::string identity_of_file(const std::filesystem::path& path);
/// Whether a node's folder of jobs is a copy, as after an archive was unpacked: its file `origin` does not hold the identity of
/// its file `anchor`. Early releases wrote no `origin`.
[[nodiscard]] bool is_restored_folder(const StateDir& state, const std::string& folder);

}  // namespace p2p
