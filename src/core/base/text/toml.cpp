#include "base/text/toml.hpp"

#include <algorithm>
#include <cmath>

// toml++ 3.3 asserts conditions that invalid input can break ("[."), and with NDEBUG tells the compiler that
// they always hold. Without either it continues to its own check, which reports an error with a position.
#undef NDEBUG
#define TOML_ASSERT(expr) static_assert(true)
#define TOML_HEADER_ONLY 1
#define TOML_EXCEPTIONS 0
#define TOML_MAX_NESTED_VALUES 16  // each nesting level uses stack, here and in every reader
#define TOML_ENABLE_FORMATTERS 0
// Its character tables call "unreachable" for characters such as U+00E9 outside a string. Returning false
// there is correct.
#if __has_include(<toml++/impl/forward_declarations.hpp>)  // since 3.4, Debian 13
#include <toml++/impl/forward_declarations.hpp>
#define P2P_TOML_UNICODE <toml++/impl/unicode.hpp>
#else
#include <toml++/impl/forward_declarations.h>
#define P2P_TOML_UNICODE <toml++/impl/unicode.h>
#endif
#undef TOML_UNREACHABLE
#define TOML_UNREACHABLE \
  return {}
#include P2P_TOML_UNICODE
#undef TOML_UNREACHABLE
#define TOML_UNREACHABLE __builtin_unreachable()
#include <toml++/toml.h>

#include "base/json/json.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

TomlPosition position_of(const toml::source_region& region) {
  return {std::max(region.begin.line, 1U), std::max(region.begin.column, 1U)};
}

Error error_at(TomlPosition position, const std::string& what) {
  return {Errc::parse_error,
          std::to_string(position.line) + ':' + std::to_string(position.column) + ": " + what,
          Value{{"line", position.line}, {"column", position.column}, {"what", what}}};
}

/// toml++ begins its message with what it was parsing; the position says that already.
std::string describe_toml_error(std::string_view description) {
  constexpr std::string_view doing = "Error while parsing ";
  if (description.starts_with(doing)) {
    description.remove_prefix(doing.size());
    const auto colon = description.find(": ");
    const std::string_view what = description.substr(0, colon);
    const std::string_view why = colon == description.npos ? description : description.substr(colon + 2);
    if (why == "could not determine value type") return "expected a value here; strings need quotes";
    const std::string thing = (what.find_first_of("aeio") == 0 ? "an " : "a ") + std::string(what);
    if (why == "encountered end-of-file") return "the file ends inside " + thing;
    return "in " + thing + ": " + std::string(why);
  }
  return std::string(description);
}

TomlPosition position_at(std::string_view text, std::size_t offset) {
  const std::string_view before = text.substr(0, offset),
                         line = before.substr(before.rfind('\n') + 1);  // npos + 1 is 0
  const auto characters =
      std::ranges::count_if(line, [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; });
  return {static_cast<std::uint32_t>(1 + std::ranges::count(before, '\n')),
          static_cast<std::uint32_t>(1 + characters)};
}

/// A key with a thousand dots makes a thousand nested tables, which also use stack.
const char* too_deep(std::string_view text, std::size_t max_dots, TomlPosition& position) {
  std::size_t dots = 0;
  for (const char c : text) {
    if (c == '\n') {
      ++position.line;
      dots = 0;
    } else if (c == '.' && ++dots > max_dots) {
      return "too many dots in one line";
    }
  }
  return nullptr;
}

Value value_of(const toml::node& node, std::string_view& unsupported);

Value array_of(const toml::array& items, std::string_view& unsupported) {
  Value all = Value::array();
  for (const toml::node& item : items) all.push_back(value_of(item, unsupported));
  return all;
}

Value object_of(const toml::table& table, std::string_view& unsupported) {
  Value all = Value::object();
  for (const auto& [key, item] : table) all.set(key.str(), value_of(item, unsupported));
  return all;
}

Value value_of(const toml::node& node, std::string_view& unsupported) {
  if (const auto* table = node.as_table()) return object_of(*table, unsupported);
  if (const auto* items = node.as_array()) return array_of(*items, unsupported);
  if (const auto* text = node.as_string()) return Value(text->get());
  if (const auto* number = node.as_integer()) return Value(number->get());
  if (const auto* flag = node.as_boolean()) return Value(flag->get());
  if (const auto* real = node.as_floating_point(); real != nullptr && std::isfinite(real->get()))
    return Value(real->get());
  unsupported = node.is_floating_point() ? "a number that is not finite" : "a date or time";
  return {};
}

/// `depth` counts the arrays around it. Each keeps a copy of its contents, so deeper ones get no `items`.
TomlNode node_of(const toml::key* key, const toml::node& from, int depth = 0) {
  constexpr int max_item_depth = 3;
  TomlNode node;
  node.value_position = node.key_position = position_of(from.source());
  if (key != nullptr) {
    node.key = key->str();
    node.key_position = position_of(key->source());
  }
  const auto* table = from.as_table();
  node.is_table = table != nullptr;
  if (table == nullptr) {
    node.value = value_of(from, node.unsupported);
    if (const auto* items = from.as_array();
        items != nullptr && depth < max_item_depth &&
        std::ranges::any_of(*items, [](const toml::node& item) { return item.is_table(); }))
      for (const toml::node& item : *items) node.items.push_back(node_of(nullptr, item, depth + 1));
    return node;
  }
  for (const auto& [name, member] : *table) node.members.push_back(node_of(&name, member, depth));
  std::ranges::sort(node.members, {}, [](const TomlNode& member) {
    return std::pair(member.key_position.line, member.key_position.column);
  });
  return node;
}

bool is_bare(std::string_view key) {
  return !key.empty() && key.find_first_not_of(
                             "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-") == key.npos;
}

/// A JSON string is a valid TOML string, except that TOML requires DEL to be escaped.
std::string quoted_text(std::string_view text) {
  std::string out;
  json::write_string(text, out);
  for (std::size_t at = out.find('\x7f'); at != out.npos; at = out.find('\x7f', at))
    out.replace(at, 1, "\\u007f");
  return out;
}

}  // namespace

const TomlNode* TomlNode::find(std::string_view name) const {
  const auto at = std::ranges::find(members, name, &TomlNode::key);
  return at == members.end() ? nullptr : &*at;
}

Value TomlNode::to_value() const {
  if (!is_table) return value;
  Value all = Value::object();
  for (const TomlNode& member : members) all.set(member.key, member.to_value());
  return all;
}

Result<TomlNode> read_toml(std::string_view text, const TomlLimits& limits) {
  if (text.size() > limits.bytes)
    return fail(error_at({}, "the file is over " + std::to_string(limits.bytes) + " bytes"));
  if (const std::string why = encoding_error(text); !why.empty())
    return fail(error_at(position_at(text, valid_utf8_bytes(text)), "the file " + why));
  TomlPosition position;
  if (const char* why = too_deep(text, limits.dots, position))
    return fail(error_at(position, std::string(why) + " (the limit is " + std::to_string(limits.dots) +
                                       "); split it into several lines"));
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    const toml::parse_error& error = parsed.error();
    return fail(error_at(position_of(error.source()), describe_toml_error(error.description())));
  }
  return node_of(nullptr, parsed.table());
}

std::string toml_text(const Value& value) {
  switch (value.kind()) {
    case Value::Kind::null: return R"("")";
    case Value::Kind::string: return quoted_text(value.as_string());
    case Value::Kind::boolean:
    case Value::Kind::integer:
    case Value::Kind::real: return json::dump(value);
    case Value::Kind::array: {
      std::string out;
      for (const Value& item : value.as_array()) out += (out.empty() ? "" : ", ") + toml_text(item);
      return '[' + out + ']';
    }
    case Value::Kind::object: {
      std::string out;
      for (const auto& [key, item] : value.as_object())
        out += (out.empty() ? " " : ", ") + (is_bare(key) ? key : quoted_text(key)) + " = " + toml_text(item);
      return '{' + out + (out.empty() ? "}" : " }");
    }
  }
  return {};
}

}  // namespace p2p
