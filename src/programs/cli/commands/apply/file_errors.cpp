#include "cli/commands/apply/file_errors.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "bridge/selector_checks.hpp"

namespace p2p {
namespace {

/// The deepest node on a path such as "rules[2].action".
const TomlNode& node_on_path(const TomlNode& node, std::string_view path) {
  if (path.starts_with('.')) path.remove_prefix(1);
  if (path.starts_with('[')) {
    std::size_t index = node.items.size();
    std::from_chars(path.begin() + 1, path.end(), index);
    const std::size_t close = path.find(']');
    if (index >= node.items.size() || close == std::string_view::npos) return node;
    return node_on_path(node.items[index], path.substr(close + 1));
  }
  if (const TomlNode* const whole = node.find(path)) return *whole;  // a key may have dots
  const std::string_view key = path.substr(0, path.find_first_of(".["));
  const TomlNode* const member = key.empty() ? nullptr : node.find(key);
  return member == nullptr ? node : node_on_path(*member, path.substr(key.size()));
}

}  // namespace

std::unexpected<Error> invalid_at(const TomlNode& node, const std::string& text) {
  return fail(Errc::invalid_params, text, Value{{"line", node.key_position.line}});
}

std::unexpected<Error> invalid_at(const TomlNode& node, const std::string& object, const Error& error) {
  const Value& member = error.detail()["member"];
  // The checks of a whole document begin their text with the member.
  const std::string path = member.is_string()
                               ? member.as_string()
                               : error.message().substr(0, error.message().find_first_of(": "));
  Error located = invalid_at(node_on_path(node, path), object + ": " + error.message()).error();
  if (const Value& hint = error.detail()["hint"]; !hint.is_null()) located.with("hint", hint);
  return fail(std::move(located));
}

Result<void> check_table_list(const TomlNode& node, const std::string& heading) {
  if (node.value.is_array() && node.items.size() == node.value.size() &&
      std::ranges::all_of(node.items, &TomlNode::is_table))
    return {};
  return invalid_at(node,
                    fmt::format("{0}: expected a list of tables, each with the heading [[{0}]]", heading));
}

Result<void> check_no_empty_selector(const TomlNode* table, const std::string& object) {
  if (table == nullptr) return {};
  if (table->key == "select" && table->is_table && table->members.empty())
    return invalid_at(*table, object + R"(: select: it is empty; add a selector, or nodes = ["*"] for all)");
  for (const char* key : {"nodes", "labels", "role", "tags", "service", "status", "where"}) {
    const TomlNode* const list = table->find(key);
    if (list == nullptr) continue;
    if (list->value == Value::array())
      return invalid_at(
          *list,
          fmt::format("{}: {}: the list is empty, which would exclude no machine; remove it, or add a value",
                      object, key));
    if (auto valid = check_selector_value(key, list->to_value()); !valid)
      return invalid_at(*list, object, valid.error());
  }
  return {};
}

Error in_file(const std::string& path, const Error& error) {
  const Value& line = error.detail()["line"];
  if (line.kind() != Value::Kind::integer) return error;
  const Value& what = error.detail()["what"];  // of read_toml, whose message begins with the position
  Error located(
      Errc::invalid_params,
      fmt::format("{}:{}: {}", path, line.as_int(), what.is_string() ? what.as_string() : error.message()),
      error.detail());
  return located.with("prerequisite", true);
}

}  // namespace p2p
