#include "model/labels.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool is_lower_or_digit(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); }
bool is_label_separator(char c) { return c == '.' || c == '_' || c == '-'; }

std::unexpected<Error> invalid_label(std::string_view key, const std::string& problem) {
  return fail(Errc::invalid_params, "label '" + std::string(key.substr(0, max_label_text)) + "': " + problem);
}

}  // namespace

Result<void> check_label_key(std::string_view key) {
  const auto is_allowed = [](char c) { return is_lower_or_digit(c) || is_label_separator(c) || c == '/'; };
  if (!key.empty() && key.size() <= max_label_text && std::ranges::all_of(key, is_allowed) &&
      is_lower_or_digit(key.front()) && is_lower_or_digit(key.back()))
    return {};
  return invalid_label(
      key,
      "invalid key; use 1 to 63 characters of a-z, 0-9, '.', '_', '/' and '-', with a letter "
      "or digit at both ends");
}

Result<void> check_label(std::string_view key, std::string_view value) {
  if (auto valid = check_label_key(key); !valid) return valid;
  const auto is_allowed = [](char c) {
    return is_lower_or_digit(c) || (c >= 'A' && c <= 'Z') || is_label_separator(c);
  };
  if (!value.empty() && value.size() <= max_label_text && std::ranges::all_of(value, is_allowed)) return {};
  return invalid_label(key, "invalid value; use 1 to 63 letters, digits, '.', '_' and '-'");
}

Result<Labels> read_labels(const Value& object) {
  Labels labels;
  if (object.is_null()) return labels;
  if (!object.is_object() || object.size() > max_labels)
    return fail(Errc::invalid_params, "labels: expected at most " + std::to_string(max_labels) +
                                          R"( keys with their values, such as {"env": "prod"})");
  for (const auto& [key, value] : object.as_object()) {
    if (!value.is_string()) return invalid_label(key, "the value must be a string");
    if (auto valid = check_label(key, value.as_string()); !valid) return fail(std::move(valid.error()));
    labels[key] = value.as_string();
  }
  return labels;
}

Value labels_value(const Labels& labels) {
  Value object = Value::object();
  for (const auto& [key, value] : labels) object.set(key, value);
  return object;
}

}  // namespace p2p
