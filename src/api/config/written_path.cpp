#include "config/written_path.hpp"

#include <filesystem>

#include "base/processes/user_name.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

std::unexpected<Error> refuse_path(const std::string& why) { return fail(Errc::invalid_params, why); }

bool names_variable(std::string_view text) {
  const auto dollar = text.find('$');
  if (dollar == text.npos || dollar + 1 == text.size()) return false;
  const char next = text[dollar + 1];
  return next == '{' || next == '_' || (next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z');
}

bool is_quoted(std::string_view text) {
  return text.size() > 1 && (text.front() == '"' || text.front() == '\'') && text.back() == text.front();
}

}  // namespace

Result<std::string> written_path(std::string_view text, std::string_view home) {
  std::error_code ignored;
  if (text.empty() || std::filesystem::exists(text, ignored)) return std::string(text);
  if (is_quoted(text))
    return refuse_path("must not have quotes around the path, because they would become part of it");
  if (trimmed(text) != text) return refuse_path("must not begin or end with whitespace");
  if (names_variable(text))
    return refuse_path("must not contain a variable, which only a shell expands; write the full path");
  if (!text.starts_with('~')) return std::string(text);
  if (text.size() > 1 && text[1] != '/')
    return refuse_path("must not begin with " + std::string(text.substr(0, text.find('/'))) +
                       ", which only a shell expands; write the full path");
  if (home.empty())
    return refuse_path("must not begin with ~, because this user has no home directory; write the full path");
  return std::string(home) + std::string(text.substr(1));
}

std::string home_folder(std::string_view variable) {
  std::string home = variable.empty() ? home_of_user() : std::string(variable);
  std::error_code ignored;
  return home == no_home && !std::filesystem::exists(home, ignored) ? std::string() : home;
}

std::string_view unquoted(std::string_view text) noexcept {
  if (!is_quoted(text)) return text;
  const std::string_view inner = text.substr(1, text.size() - 2);
  return inner.contains(text.front()) ? text : inner;  // "a","b" has two pairs
}

std::string_view written_variable(std::string_view text) {
  const std::string_view meant = unquoted(trimmed(text, " \t\r\n"));
  std::error_code ignored;
  const std::string_view line = text.substr(0, text.find_last_not_of("\r\n") + 1);
  return meant != line && std::filesystem::exists(line, ignored) ? line : meant;
}

}  // namespace p2p
