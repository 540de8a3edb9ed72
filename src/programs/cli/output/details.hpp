// Formats a whole JSON object as readable text: one line per member, nested objects indented.
#pragma once

#include <string>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

/// Times are followed by their distance from `now`, states are coloured, control characters escaped.
[[nodiscard]] std::string details_text(const Value& object, WallTime now, const Terminal& terminal);

}  // namespace p2p
