// The variables that a job adds to the environment of its commands: an object of names and values. The node that keeps the
// job and the node that runs a command check it by the same rules. No message contains a value.
//
// Threads: any.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace system_service {

/// The kernel allows 128 KiB for one variable. A job keeps all of them in memory, once for each node that is starting.
inline constexpr std::size_t max_variables = 64, max_variable_name = 128;
inline constexpr std::size_t max_environment_bytes = std::size_t{96} << 10;

[[nodiscard]] inline bool is_variable_name(std::string_view name) {
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; };
  return !name.empty() && name.size() <= max_variable_name && is_letter(name.front()) &&
         std::ranges::all_of(name, [&](char c) { return is_letter(c) || (c >= '0' && c <= '9'); });
}

/// What is wrong with the variables; empty when nothing is. A value may be null, as in a job that was saved.
[[nodiscard]] inline std::string environment_error(const p2p::Value& variables) {
  if (variables.is_null()) return {};
  if (!variables.is_object())
    return "env: expected a JSON object that maps the names of environment variables to their values";
  if (variables.size() > max_variables) return "env: more than 64 variables";
  std::size_t bytes = 0;
  for (const auto& [name, value] : variables.as_object()) {
    if (name.empty() || name.size() > max_variable_name)
      return "env: the name of an environment variable must have 1 to 128 characters";
    if (!is_variable_name(name))
      return "env: the name of an environment variable must match [A-Za-z_][A-Za-z0-9_]*";
    if (value.is_null()) continue;
    if (!value.is_string() || value.as_string().contains('\0'))
      return "env: the value of " + name + " must be a string without NUL bytes";
    bytes += value.as_string().size();
  }
  return bytes > max_environment_bytes ? "env: the values of the environment variables exceed 96 KiB in "
                                         "total, which is the limit; pass less data in them"
                                       : "";
}

/// Why a command cannot start with `values`, when its job has the variables `names`; empty when it can.
[[nodiscard]] inline std::string missing_value_error(const p2p::Value& names, const p2p::Value& values) {
  if (!names.is_object()) return {};
  for (const auto& variable : names.as_object())
    if (values[variable.first].is_null())
      return "env: " + variable.first + " has no value; values are never stored, so send it again";
  return {};
}

}  // namespace system_service
