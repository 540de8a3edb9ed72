#include "model/failure_rule.hpp"

#include "base/json/json.hpp"
#include "base/json/json_parts.hpp"

namespace p2p {
namespace {

bool is_set_text(std::string_view text) noexcept {
  if (text[0] == '"' || text[0] == '[' || text[0] == '{') return text.size() > 2;
  if (text[0] == 't' || text[0] == 'f' || text[0] == 'n') return text[0] == 't';
  return text.substr(0, text.find_first_of("eE")).find_first_of("123456789") != text.npos;
}

bool is_set(const Value& value) noexcept {
  if (const std::string_view text = json::kept_text(value); !text.empty()) return is_set_text(text);
  switch (value.kind()) {
    case Value::Kind::null: return false;
    case Value::Kind::boolean: return value == Value(true);
    case Value::Kind::integer: return value != Value(0);
    case Value::Kind::real: return value != Value(0.0);
    case Value::Kind::string: return !value.as_string().empty();
    case Value::Kind::array:
    case Value::Kind::object: return value.size() > 0;
  }
  return false;
}

}  // namespace

bool means_failure(std::string_view failed_if, const Value& result) noexcept {
  const bool opposite = failed_if.starts_with('!');
  const std::string_view name = failed_if.substr(opposite ? 1 : 0);
  if (const std::string_view text = json::kept_text(result); text.starts_with('{')) {
    const std::string_view member = json::member_text(text, name);
    return !member.empty() && is_set_text(member) != opposite;
  }
  const Value* const member = result.find(name);
  return member != nullptr && is_set(*member) != opposite;
}

}  // namespace p2p
