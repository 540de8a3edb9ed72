// Cells: formats one JSON value for a table: 12%, 0.4 ms, 34s ago, 60s, web-1, -.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/time/clock.hpp"
#include "cli/output/terminal.hpp"
#include "model/value_text.hpp"

namespace p2p {

enum class Cell {
  text,            ///< a string as it is, a list joined with commas
  method,          ///< system/ping -> system.ping
  state,           ///< as text, coloured by its meaning
  count,           ///< a number, or how many items a list has
  percent,         ///< 12.4 -> 12%
  milliseconds,    ///< 0.41 -> 0.4 ms
  duration,        ///< a duration in milliseconds -> 90s, not rounded; 0 -> -
  ago,             ///< a time -> 34s ago
  age,             ///< a time -> 3h, the time since then
  bytes,           ///< 1.5 GiB
  node_condition,  ///< of a node's row: its status, but its state when it is alive and not ready
  address          ///< of a row with address and port -> 127.0.0.1:8001
};

/// `-` for null. Control characters are escaped, because services can put any text into a value.
[[nodiscard]] std::string cell_text(Cell cell, const Value& value, WallTime now);

/// Escapes control characters, except line feeds and tabs.
[[nodiscard]] std::string escape_control_in_lines(std::string_view text);

/// The member at a dotted path such as "metadata.version", or the null Value.
[[nodiscard]] const Value& member_at(const Value& row, std::string_view path);

/// green, yellow or red for the known states; none for other words.
[[nodiscard]] Colour colour_of_state(std::string_view state);

[[nodiscard]] std::string text_of_milliseconds(double milliseconds);           ///< "0.4 ms", "12 ms", "3.1 s"
[[nodiscard]] std::string text_of_bytes(double bytes);                         ///< "512 B", "1.5 GiB"
[[nodiscard]] std::string quantity(std::size_t count, std::string_view noun);  ///< "1 node", "3 nodes"

/// The columns that the text takes in a terminal.
[[nodiscard]] std::size_t text_width(std::string_view text);
/// Cut to `width` columns; ends with ... when something was cut.
[[nodiscard]] std::string cut_to(std::string_view text, std::size_t width);

/// The parts of `text` between separators, as views into it. A separator at the end adds no empty part.
[[nodiscard]] std::vector<std::string_view> split_text(std::string_view text, char separator);

}  // namespace p2p
