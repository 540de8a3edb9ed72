// Parses TOML 1.0 into a tree with positions, so that errors in a file can be reported as FILE:LINE:COLUMN.
// toml++ parses, with limits.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Both start at 1; columns count characters.
struct TomlPosition {
  std::uint32_t line = 1, column = 1;
  friend bool operator==(const TomlPosition&, const TomlPosition&) = default;
};

struct TomlNode {
  std::string key;
  TomlPosition key_position, value_position;
  bool is_table = false;
  Value value;                     ///< for everything except tables; null for what JSON cannot represent
  std::string_view unsupported{};  ///< set in that case: "a date", "a number that is not finite"
  std::vector<TomlNode> members;   ///< of a table, in the order of the text
  std::vector<TomlNode> items{};   ///< of an array that has a table; `value` has them too, without positions

  [[nodiscard]] const TomlNode* find(std::string_view name) const;
  /// The node as one Value. What JSON cannot represent is null.
  [[nodiscard]] Value to_value() const;
};

struct TomlLimits {
  std::size_t bytes = 1024 * 1024;  ///< size of the text; the tree is about fifty times as large
  std::size_t dots = 2000;          ///< per line: each makes one more nested table
};

/// The file's table, or parse_error whose detail has `line`, `column` and `what`, and whose message is
/// "3:7: what".
[[nodiscard]] Result<TomlNode> read_toml(std::string_view text, const TomlLimits& limits = {});

/// Formats a TOML value: a quoted string, an array, an inline table. Null is written as "".
[[nodiscard]] std::string toml_text(const Value& value);

}  // namespace p2p
