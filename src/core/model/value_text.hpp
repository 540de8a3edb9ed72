// Members of the API's documents as text for people. The command line and the node's list of problems share them.
#pragma once

#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"

namespace p2p {

/// A string as it is, a list joined with commas, an object as key=value pairs. Not escaped.
[[nodiscard]] std::string plain_text(const Value& value);
/// The same with control characters escaped, and `-` for null or an empty text.
[[nodiscard]] std::string cell_text(const Value& value);
/// The string as it is, without escaping; empty for any other kind of value.
[[nodiscard]] std::string string_or_empty(const Value& value);
[[nodiscard]] std::string first_line(std::string_view text);

/// One line saying why a service does not run or was not updated. `reason` is a string, or an object with
/// step, file, line, column and message: "compile: hello/main.cpp:3:1: expected ';'". Empty for null.
[[nodiscard]] std::string text_of_reason(const Value& reason);

/// Rounded: "34s", "5m", "3h", "12d".
[[nodiscard]] std::string text_of_duration(std::chrono::milliseconds span);
/// The time since `value`, followed by `suffix`: "34s ago". `-` if it is no time.
[[nodiscard]] std::string elapsed_text(const Value& value, WallTime now, std::string_view suffix);

inline constexpr std::size_t all_names = std::numeric_limits<std::size_t>::max();
inline constexpr std::size_t names_on_screen = 3;
/// "web-1, web-2, web-3 and 97 more".
[[nodiscard]] std::string names_text(const std::vector<std::string>& names,
                                     std::size_t most = names_on_screen);

/// The one word that matters most about a row of /cluster/nodes: `status`, or `state` when it is alive but not ready.
[[nodiscard]] const Value& node_condition_of(const Value& row);
/// "10.0.0.5:8001" or "via hub-1". Not escaped.
[[nodiscard]] std::string node_address_text(const Value& row);

}  // namespace p2p
