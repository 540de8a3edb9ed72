// The hidden command that the jobs of `upgrade` run on each machine.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

inline constexpr std::string_view upgrade_machine_verb = "__upgrade";

/// Replaces this process with the program of packaging/upgrade, wherever that is installed. Returns only if it cannot.
[[nodiscard]] Error upgrade_machine(std::span<const std::string> arguments);

}  // namespace p2p
