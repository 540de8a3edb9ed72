// Lines of JSON, of which some are followed by raw bytes: the format of a job's log, and of its output with `format=bytes`.
// A line whose last member is `size` is followed by that many bytes.
//
//   {"node_id":"web-1","offset":0,"stream":"stdout","size":3}
//   hi
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

struct ByteRow {
  std::string_view line;   ///< without its line end
  std::string_view bytes;  ///< empty for a row that has none

  [[nodiscard]] std::size_t size() const noexcept { return line.size() + 1 + bytes.size(); }
};

/// The row at the beginning of `text`; none when it is incomplete.
[[nodiscard]] std::optional<ByteRow> first_byte_row(std::string_view text) noexcept;

/// `members`: an object without `size`.
void append_byte_row(Value members, std::string_view bytes, std::string& out);

}  // namespace p2p
