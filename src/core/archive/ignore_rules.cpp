#include "archive/ignore_rules.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <ranges>
#include <span>
#include <system_error>

#include <fcntl.h>
#include <fnmatch.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

constexpr std::string_view built_in_rules = R"(
.git
.hg/
.svn/
__pycache__/
*.py[co]
.mypy_cache/
.pytest_cache/
.ruff_cache/
.idea/
.vscode/
*~
.*.sw?
.#*
\#*#
.DS_Store
*.log
*.pid
)";

std::vector<std::string> parts_of(std::string_view path) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(path, '/')) parts.emplace_back(part.begin(), part.end());
  return parts;
}

/// After a mismatch only the last "**" takes one more part, so the time is not exponential in their number.
bool fits(std::span<const std::string> rule, std::span<const std::string> path) {
  // Most rules are ruled out by the name of the file.
  if (!path.empty() && rule.back() != "**" && ::fnmatch(rule.back().c_str(), path.back().c_str(), 0) != 0)
    return false;
  std::size_t at = 0, after_stars = 0, resume = 0;
  for (std::size_t part = 0; part < path.size();) {
    if (at < rule.size() && rule[at] == "**") {
      if (at + 1 == rule.size()) return true;
      after_stars = ++at;
      resume = part;
    } else if (at < rule.size() && ::fnmatch(rule[at].c_str(), path[part].c_str(), 0) == 0) {
      ++at;
      ++part;
    } else if (after_stars > 0) {
      at = after_stars;
      part = ++resume;
    } else {
      return false;
    }
  }
  return at == rule.size();
}

constexpr std::string_view needed_escapes = "\\*?[]#! ";
constexpr std::string_view tolerated_escapes = "\\*?[]#! .-_+,:;=@~^$%&(){}<>|'\"`";

bool escapes_only(std::string_view line, std::string_view characters) {
  for (auto at = line.find('\\'); at != line.npos; at = line.find('\\', at + 2))
    if (at + 1 == line.size() || !characters.contains(line[at + 1])) return false;
  return true;
}

/// Empty when the line has no second reading. With only a leading backslash, it already matches all that the path would.
std::string as_windows_path(std::string_view line) {
  if (escapes_only(line, needed_escapes) || line.rfind('\\') == 0) return {};
  std::string path(line);
  for (std::size_t at = 0; at + 1 < path.size(); ++at)
    if (path[at] == '\\' && path[at + 1] != ' ') path[at] = '/';
  return path;
}

/// Why the line cannot be used as a rule; empty when it can.
std::string rule_problem(std::string_view line) {
  if (line.contains('\0'))
    return "contains NUL bytes and may be UTF-16 without a byte order mark; save it as UTF-8";
  if (line.starts_with('#')) return {};
  if (valid_utf8_bytes(line) < line.size()) return "is not UTF-8 text; save it as UTF-8";
  if (!escapes_only(line, tolerated_escapes))
    return "has a backslash that escapes nothing; separate folders with /";
  return {};
}

}  // namespace

IgnoreRules::IgnoreRules() { (void)add(built_in_rules); }

Result<IgnoreRules> IgnoreRules::of_folder(const std::filesystem::path& folder) {
  constexpr std::size_t max_bytes = std::size_t{1024} * 1024;  // each rule is tried on each file
  const std::string file = folder / ".deployignore";
  const auto refuse = [&](const std::string& why) { return fail(Errc::invalid_request, file + ' ' + why); };
  IgnoreRules rules;
  const UniqueFd open(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!open && errno == ENOENT) return rules;
  if (!open) return refuse("cannot be read: " + std::generic_category().message(errno));
  const Result<std::string> bytes = read_at(open.get(), 0, max_bytes + 1, file);
  if (!bytes) return fail(bytes.error());
  if (bytes->size() > max_bytes)
    return refuse(
        "is larger than the limit of 1 MiB; shorten it by using patterns such as *.log instead of listing "
        "each file");
  if (auto added = rules.add(*bytes); !added) return refuse(added.error().message());
  return rules;
}

Result<void> IgnoreRules::add(std::string_view bytes) {
  const Result<std::string> decoded = decode_text(bytes);
  if (!decoded) return fail(decoded.error());
  std::string_view text = *decoded;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = without_byte_order_mark(text.substr(0, end));  // files may have been joined
    text.remove_prefix(std::min(text.size(), end + (text.substr(end).starts_with("\r\n") ? 2 : 1)));
    if (const std::string problem = rule_problem(line); !problem.empty())
      return fail(Errc::invalid_request, "line " + std::to_string(number) + ' ' + problem);
    add_line(rules_, line, number);
    add_line(windows_readings_, as_windows_path(line), number);
  }
  return {};
}

void IgnoreRules::add_line(std::vector<Rule>& rules, std::string_view line, std::size_t number) {
  while (line.ends_with('\t') || (line.ends_with(' ') && !line.ends_with("\\ "))) line.remove_suffix(1);
  if (line.empty() || line.starts_with('#')) return;
  Rule rule;
  rule.line_number = number;
  if (line.starts_with('!')) {
    rule.takes_back = true;
    line.remove_prefix(1);
  }
  if (line.ends_with('/')) {
    rule.only_folders = true;
    line.remove_suffix(1);
  }
  const bool is_path = line.find('/') != line.npos;
  if (line.starts_with("./")) line.remove_prefix(1);
  if (line.starts_with('/')) line.remove_prefix(1);
  if (line.empty()) return;
  rule.parts = parts_of(line);
  if (!is_path) rule.parts.insert(rule.parts.begin(), "**");
  const auto repeated = std::ranges::unique(
      rule.parts, [](const std::string& a, const std::string& b) { return a == "**" && b == "**"; });
  rule.parts.erase(repeated.begin(), repeated.end());
  rules.push_back(std::move(rule));
}

Result<void> IgnoreRules::check_windows_paths(std::string_view path, bool is_folder) const {
  for (const Rule& rule : windows_readings_)
    if ((is_folder || !rule.only_folders) && fits(rule.parts, parts_of(path)))
      return fail(Errc::invalid_request, "line " + std::to_string(rule.line_number) +
                                             " has a backslash and looks like a Windows path to " +
                                             std::string(path) +
                                             "; separate folders with /, or remove the backslash");
  return {};
}

const IgnoreRules::Rule* IgnoreRules::deciding_rule(std::string_view path, bool is_folder) const {
  const std::vector<std::string> parts = parts_of(path);
  for (const Rule& rule : std::views::reverse(rules_))
    if ((is_folder || !rule.only_folders) && fits(rule.parts, parts)) return &rule;
  return nullptr;
}

bool IgnoreRules::ignores(std::string_view path, bool is_folder) const {
  const Rule* const rule = deciding_rule(path, is_folder);
  return rule != nullptr && !rule->takes_back;
}

bool IgnoreRules::includes(std::string_view path) const {
  const Rule* const rule = deciding_rule(path, false);
  return rule != nullptr && rule->takes_back;
}

}  // namespace p2p
