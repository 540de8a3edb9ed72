// The types that the variables of a service can have, and the texts that fit them (docs/reference/variables.md). The test
// kits for Python and Node.js have the same rules, and tests/cli/var_types_test.py compares them.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

enum class VarType { string, boolean, integer, number, array, table };
inline constexpr std::string_view var_type_names[] = {"string", "boolean", "integer",
                                                      "number", "array",   "table"};
/// Those that `vars` of service.toml can name. The others come only from `[config]`.
inline constexpr auto declarable_var_types = std::span(var_type_names).first<4>();

[[nodiscard]] std::string_view var_type_name(VarType type);
[[nodiscard]] std::optional<VarType> var_type_named(std::string_view name);
/// For messages: "a boolean (true, false, yes, no, on, off, 1 or 0)".
[[nodiscard]] std::string_view var_type_rule(VarType type);

/// The type of a variable that declares none, by the value that `[config]` has for its key; null if it has none.
[[nodiscard]] VarType implied_var_type(const Value& in_config);

/// What a service receives for the text; none if that does not fit.
[[nodiscard]] std::optional<Value> typed_var_value(VarType type, std::string_view text);

}  // namespace p2p
