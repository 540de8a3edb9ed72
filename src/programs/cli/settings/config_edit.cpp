#include "cli/settings/config_edit.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "base/text/text_encoding.hpp"
#include "base/text/toml.hpp"

namespace p2p {
namespace {

/// Of a value that is replaced, with its comments. Finding its end takes quadratic time.
constexpr std::size_t max_replaced_bytes = 16 * 1024;

struct NewSetting {
  std::string_view section, key;
  std::string value;  ///< as TOML

  [[nodiscard]] const TomlNode* find_in(const TomlNode& root) const {
    const TomlNode* table = root.find(section);
    return table == nullptr ? nullptr : table->find(key);
  }
};

std::size_t offset_of(std::string_view text, TomlPosition position) {
  std::size_t at = text.size() - without_byte_order_mark(text).size();
  for (std::uint32_t line = 1; line < position.line; ++line)
    at = std::min(text.find('\n', at), text.size()) + 1;
  const auto continues_character = [&] { return (static_cast<unsigned char>(text[at]) & 0xC0) == 0x80; };
  for (std::uint32_t column = 1; column < position.column; ++column)
    for (++at; at < text.size() && continues_character();) ++at;
  return std::min(at, text.size());
}

std::string spliced(std::string_view text, std::size_t at, std::size_t removed, std::string_view inserted) {
  return std::string(text).replace(at, removed, inserted);
}

/// The parser gives only the start of a value. Its text is the shortest one from there that has the same meaning.
std::vector<std::string> replacements(std::string_view text, const TomlNode& old, const NewSetting& setting) {
  const std::size_t at = offset_of(text, old.value_position);
  for (std::size_t size = 1; size <= std::min(max_replaced_bytes, text.size() - at); ++size) {
    const Result<TomlNode> alone = read_toml("x = " + std::string(text.substr(at, size)));
    if (alone && alone->members.front().to_value() == old.to_value())
      return {spliced(text, at, size, setting.value)};
  }
  return {};
}

/// One for each way to write a section: [node], node = {...}, node.port = 1, and [node.tags] alone.
std::vector<std::string> insertions(std::string_view text, const TomlNode* table, const NewSetting& setting) {
  const std::string_view newline = text.contains("\r\n") ? "\r\n" : "\n";
  const std::string assignment = fmt::format("{} = {}", setting.key, setting.value);
  std::string appended =
      fmt::format("{1}{2}{0}[{3}]{0}{4}{0}", newline, text,
                  text.empty() || text.ends_with('\n') ? "" : newline, setting.section, assignment);
  if (table == nullptr) return {std::move(appended)};
  const std::size_t at = offset_of(text, table->value_position);
  if (text.substr(at).starts_with('{'))
    return {spliced(text, at + 1, 0, assignment + (table->members.empty() ? "" : ", "))};
  const std::size_t line_end = std::min(text.find_first_of("\r\n", at), text.size());
  return {spliced(text, line_end, 0, std::string(newline) + assignment),
          spliced(text, offset_of(text, {table->key_position.line, 1}), 0,
                  fmt::format("{}.{}{}", setting.section, assignment, newline)),
          std::move(appended)};
}

}  // namespace

Result<std::string> with_setting(std::string_view text, std::string_view name, const Value& value) {
  const NewSetting setting{name.substr(0, name.find('.')), name.substr(name.find('.') + 1), toml_text(value)};
  const auto has_value = [&](const TomlNode& root) {
    const TomlNode* entry = setting.find_in(root);
    return entry != nullptr && entry->to_value() == value;
  };
  const Result<TomlNode> root = read_toml(text);
  if (!root) return fail(root.error());
  if (has_value(*root)) return std::string(text);
  const TomlNode* old = setting.find_in(*root);
  for (std::string& edited : old == nullptr ? insertions(text, root->find(setting.section), setting)
                                            : replacements(text, *old, setting))
    if (const Result<TomlNode> result = read_toml(edited); result && has_value(*result))
      return std::move(edited);
  return fail(Errc::invalid_params,
              fmt::format("{}: setup cannot edit this setting in /etc/p2p_admin/config.toml; set it to {} "
                          "there yourself, and run setup again",
                          name, setting.value));
}

}  // namespace p2p
