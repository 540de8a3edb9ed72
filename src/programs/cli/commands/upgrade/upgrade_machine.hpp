// The hidden commands that the jobs of `upgrade` and `patch` run on each machine.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

inline constexpr std::string_view upgrade_machine_verb = "__upgrade", patch_machine_verb = "__patch";

/// Replaces this process with the program of packaging/FOLDER, wherever that is installed. Returns only if it cannot.
[[nodiscard]] Error exec_packaged_program(std::string_view folder, std::span<const std::string> arguments);

}  // namespace p2p
