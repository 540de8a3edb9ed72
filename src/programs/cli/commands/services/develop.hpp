// The internal command with which `lint` starts this program to inspect a service library. It is not in the table of
// commands, because users do not type it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace p2p {

inline constexpr std::string_view describe_verb = "__describe";

/// `words`: its name, and the arguments in hosting/service_description.hpp.
int describe_library(const std::vector<std::string>& words);

}  // namespace p2p
