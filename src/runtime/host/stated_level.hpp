// The level that a program states in a line of its output. Many programs write their whole log to stderr.
#pragma once

#include <optional>
#include <string_view>

#include "base/log/log.hpp"

namespace p2p {

/// Never below info, so that the node's default level hides no line.
[[nodiscard]] std::optional<LogLevel> stated_level(std::string_view line);

}  // namespace p2p
