// How the reason begins for which a copy is not ready, if only an administrator can remove it.
#pragma once

#include <string_view>

namespace p2p {

inline constexpr std::string_view unready_as_disabled = "it is disabled";
inline constexpr std::string_view unready_without_variable = "it lacks a variable";

}  // namespace p2p
