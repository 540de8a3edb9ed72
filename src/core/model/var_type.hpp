// The types that a service can declare for its variables, and the texts that fit them (docs/reference/variables.md). The test
// kits for Python and Node.js have the same rules, and tests/cli/var_types_test.py compares them.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

enum class VarType { string, boolean, integer, number };
inline constexpr std::string_view var_type_names[] = {"string", "boolean", "integer", "number"};

[[nodiscard]] std::string_view var_type_name(VarType type);
[[nodiscard]] std::optional<VarType> var_type_named(std::string_view name);
/// For messages: "a boolean (true, false, yes, no, on, off, 1 or 0)".
[[nodiscard]] std::string_view var_type_rule(VarType type);

/// What a service receives for the text; none if that does not fit.
[[nodiscard]] std::optional<Value> typed_var_value(VarType type, std::string_view text);

}  // namespace p2p
