#include "model/var_type.hpp"

#include <algorithm>
#include <charconv>

#include <p2p/error.hpp>

#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_var_integer = (std::int64_t{1} << 53) - 1;  // JavaScript rounds larger ones
/// With these limits, no number overflows or vanishes.
constexpr std::size_t max_typed_var_text = 64, max_var_exponent_digits = 2;

std::optional<Value> var_boolean_of(std::string_view written) {
  const std::string text = lower_case(written);
  if (text == "true" || text == "yes" || text == "on" || text == "1") return Value(true);
  if (text == "false" || text == "no" || text == "off" || text == "0") return Value(false);
  return std::nullopt;
}

/// As in JSON, which has no leading zeros: some programs would read 010 as 8.
bool is_var_number(std::string_view text) {
  const auto skip = [&text](std::string_view marks) {
    const bool is_there = !text.empty() && marks.contains(text.front());
    if (is_there) text.remove_prefix(1);
    return is_there;
  };
  const auto digits = [&skip] {
    std::size_t count = 0;
    while (skip("0123456789")) ++count;
    return count;
  };
  skip("-");
  if (!skip("0") && digits() == 0) return false;
  if (skip(".") && digits() == 0) return false;
  if (!skip("eE")) return text.empty();
  skip("+-");
  const std::size_t exponent = digits();
  return exponent > 0 && exponent <= max_var_exponent_digits && text.empty();
}

template <class Number>
std::optional<Number> whole_text_as(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

std::optional<Value> var_document_of(VarType type, std::string_view text) {
  try {
    Value document = Value::from_json(text);
    if (implied_var_type(document) != type) return std::nullopt;
    return document;
  } catch (const Error&) {
    return std::nullopt;  // its message could quote a secret
  }
}

}  // namespace

std::string_view var_type_name(VarType type) { return var_type_names[static_cast<std::size_t>(type)]; }

std::optional<VarType> var_type_named(std::string_view name) {
  const auto* const found = std::ranges::find(var_type_names, name);
  if (found == std::end(var_type_names)) return std::nullopt;
  return static_cast<VarType>(found - std::begin(var_type_names));
}

std::string_view var_type_rule(VarType type) {
  constexpr std::string_view rules[] = {"text",
                                        "a boolean (true, false, yes, no, on, off, 1 or 0)",
                                        "an integer (such as 42 or -7, without leading zeros, below 2^53)",
                                        "a number (such as 42, -0.5 or 1e6)",
                                        R"(an array in JSON (such as ["a", "b"]))",
                                        R"(a table in JSON (such as {"a": 1}))"};
  return rules[static_cast<std::size_t>(type)];
}

VarType implied_var_type(const Value& in_config) {
  if (in_config.kind() == Value::Kind::boolean) return VarType::boolean;
  if (in_config.kind() == Value::Kind::integer) return VarType::integer;
  if (in_config.kind() == Value::Kind::real) return VarType::number;
  if (in_config.is_array()) return VarType::array;
  return in_config.is_object() ? VarType::table : VarType::string;
}

std::optional<Value> typed_var_value(VarType type, std::string_view text) {
  if (type == VarType::string) return Value(text);
  if (type == VarType::array || type == VarType::table) return var_document_of(type, text);
  text = trimmed(text, " \t\r\n");
  if (text.size() > max_typed_var_text) return std::nullopt;
  if (type == VarType::boolean) return var_boolean_of(text);
  if (!is_var_number(text)) return std::nullopt;
  if (const auto whole = whole_text_as<std::int64_t>(text);
      whole && *whole >= -max_var_integer && *whole <= max_var_integer)
    return Value(*whole);
  const auto real = whole_text_as<double>(text);
  if (type == VarType::integer || !real) return std::nullopt;
  return Value(*real);
}

}  // namespace p2p
