// Puts the text of services into generated code. It gets there only through these functions, so it never becomes code.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace p2p::stubs {

/// A string literal on one line, for Python and TypeScript. Control characters and those that reorder text are escaped.
[[nodiscard]] std::string string_literal(std::string_view text);
/// The text on one line, without anything that ends a comment or gives an instruction to tsc.
[[nodiscard]] std::string comment_text(std::string_view text);

/// Only ASCII counts. Keywords are identifiers too.
[[nodiscard]] bool is_identifier(std::string_view name);
/// "GetSystemInfo" for "get_system_info". Keeps only the first 64 ASCII letters and digits.
[[nodiscard]] std::string pascal_case(std::string_view name);

/// Keeps the first of equal texts.
[[nodiscard]] std::vector<std::string> distinct(std::vector<std::string> texts);

class UniqueNames {
 public:
  /// Returns `wanted`, which has no underscore, and from the second time on "Wanted_2", "Wanted_3".
  [[nodiscard]] std::string take(const std::string& wanted);

 private:
  std::map<std::string, int> uses_;
};

}  // namespace p2p::stubs
