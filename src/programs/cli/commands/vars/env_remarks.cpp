#include "cli/commands/vars/env_remarks.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/text/lower_case.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

constexpr std::string_view env_reference_remark =
    "seems to refer to a variable or a command; it is stored as written, without expansion";

/// Whether `matches` is true for a character and the text after it. A backslash hides the next character.
bool has_unescaped(std::string_view written, auto matches) {
  for (std::size_t at = 0; at < written.size(); at += written[at] == '\\' ? 2U : 1U)
    if (matches(written[at], written.substr(at + 1, 1))) return true;
  return false;
}

bool starts_shell_expansion(char mark, std::string_view next) {
  constexpr std::string_view special = "{([$?!#@*-0123456789";
  return mark == '`' || (mark == '$' && !next.empty() && (special.contains(next) || is_var_name(next)));
}

bool starts_control_escape(char mark, std::string_view next) {
  return mark == '\\' && (next == "n" || next == "r" || next == "t");
}

}  // namespace

std::vector<std::string_view> unquoted_env_remarks(std::string_view written) {
  const auto has_any = [written](std::string_view marks) {
    return written.find_first_of(marks) != written.npos;
  };
  const auto starts = [written](std::string_view mark) { return written.starts_with(mark); };
  std::vector<std::string_view> remarks;
  if (starts("`") ||
      std::ranges::any_of(std::to_array<std::string_view>({"“", "”", "„", "‘", "’", "«"}), starts))
    remarks.emplace_back("is in quotes other than ' or \", which stay in the value");
  if (has_unescaped(written, &starts_shell_expansion))
    remarks.push_back(env_reference_remark);
  else if (has_any(";&|<>()"))
    remarks.emplace_back(
        "has one of ; & | < > ( ) outside quotes, which stays in the value; a shell would end the value "
        "there");
  if (written.contains("\u00A0") || written.contains("\u200B"))
    remarks.emplace_back(
        "has a no-break or zero-width space, which stays in the value and starts no comment");
  if (written.ends_with('\\'))
    remarks.emplace_back("ends with a backslash, which stays in the value; a shell would join the next line");
  else if (has_any("\\"))
    remarks.emplace_back("has a backslash outside quotes, which stays in the value; a shell would remove it");
  if (has_any("'\""))
    remarks.emplace_back(
        "has quotes that do not enclose the value, so they stay in it; a shell would remove them");
  else if (has_any(" \t"))
    remarks.emplace_back(
        "has a space outside quotes, which stays in the value; a shell would end the value there");
  if (starts("~") || written.contains(":~"))
    remarks.emplace_back("has a ~, which stays in the value; a shell would put a home folder there");
  return remarks;
}

std::vector<std::string_view> double_quoted_env_remarks(std::string_view written) {
  std::vector<std::string_view> remarks;
  if (has_unescaped(written, &starts_shell_expansion)) remarks.push_back(env_reference_remark);
  if (has_unescaped(written, &starts_control_escape))
    remarks.emplace_back(
        R"(has \n, \r or \t in double quotes, which becomes a line end or a tab; to keep the backslash, as a shell would, use single quotes)");
  return remarks;
}

std::string_view env_line_mistake(std::string_view line) {
  if (line.starts_with('['))
    return "expected NAME=VALUE, but this looks like a [section] or a list; remove the line";
  if (line.starts_with("//") || line.starts_with("/*")) return "expected NAME=VALUE; begin a comment with #";
  if (line.starts_with('{'))
    return "expected NAME=VALUE, but this looks like JSON; put a value of several lines in quotes";
  if (line.starts_with("source ") || line.starts_with(". "))
    return "expected NAME=VALUE; no command is run, so import the other file separately";
  if (const std::size_t colon = line.find(':'); colon != line.npos && is_var_name(line.substr(0, colon)))
    return "expected NAME=VALUE, but the line has a colon, as in YAML; write = in its place";
  return "expected NAME=VALUE, but the line has no =; add the value, or put a value of several lines in "
         "quotes";
}

std::string env_name_mistake(std::string_view name) {
  const std::string lower = lower_case(name);
  if (name.empty()) return "the name before = is missing";
  for (const std::string_view word :
       {"set ", "setenv ", "readonly ", "local ", "declare ", "env ", "$env:", "- "})
    if (lower.starts_with(word))
      return "only `export` or `declare -x` may precede the name; remove what is before it";
  if (name.ends_with('+') || name.ends_with(':') || name.ends_with('?'))
    return "only = assigns a value; remove the sign before it";
  const auto has_any = [name](std::string_view marks) { return name.find_first_of(marks) != name.npos; };
  std::string_view cause = "has a character that is not allowed";
  if (std::ranges::any_of(name, [](unsigned char byte) { return byte > 127; }))
    cause = "has a character outside ASCII, which may be invisible";
  else if (has_any("'\""))
    cause = "has quotes";
  else if (has_any(" \t"))
    cause = "has a space";
  else if (has_any("-."))
    cause = "has a hyphen or a dot";
  else if (name.front() >= '0' && name.front() <= '9')
    cause = "begins with a digit";
  else if (std::ranges::all_of(name, [](char letter) { return is_var_name(std::string{'_', letter}); }))
    cause = "is too long";
  return fmt::format("the name {}; expected a name of {}", cause, var_name_rule);
}

}  // namespace p2p
