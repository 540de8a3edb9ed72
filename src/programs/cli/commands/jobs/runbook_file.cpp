#include "cli/commands/jobs/runbook_file.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/text_encoding.hpp"
#include "base/text/toml.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"

namespace p2p {
std::string runbook_file_text(const Array& definitions) {
  std::string text = "# Runbooks for `p2p_admin runbook apply`.\n";
  for (const Value& definition : definitions) {
    const std::string name = cell_text(definition["name"]);
    Object members = definition.as_object();
    std::erase_if(members, [](const Member& member) {
      return member.first == "name" || member.second == Value("") || member.second == Value::array();
    });
    text += "\n[" + name + "]\n" + toml_members(name, std::move(members));
  }
  return text;
}

Result<Value> read_runbook_file(std::string_view text) {
  text = without_byte_order_mark(text);
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return fail(Errc::parse_error, "the file is empty");
  if (text[first] == '{') {
    Result<Value> document = json::parse(text);
    if (!document) return document;
    if (document->size() == 1 && (*document)["runbooks"].is_array()) return (*document)["runbooks"];
    return fail(Errc::parse_error, R"(expected only {"runbooks": [...]})");
  }
  const Result<TomlNode> file = read_toml(text, {.bytes = max_runbook_file_bytes});
  if (!file) return fail(file.error());
  const auto refuse = [](const TomlNode& at, const std::string& why) {
    return fail(Errc::parse_error,
                fmt::format("{}:{}: {}: {}", at.key_position.line, at.key_position.column, at.key, why));
  };
  if (const TomlNode* found = unsupported_in(*file))
    return refuse(*found, std::string(found->unsupported) + " needs quotes");
  Value definitions = Value::array();
  for (const TomlNode& table : file->members) {
    if (!table.is_table || table.find("name") != nullptr)
      return refuse(table, "expected a table whose heading alone names the runbook, such as [vacuum]");
    definitions.push_back(table.to_value().set("name", table.key));
  }
  return definitions;
}

}  // namespace p2p
