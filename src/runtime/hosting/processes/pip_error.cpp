// pip prints "ERROR: ..." for what it refuses itself. A failed build has no such line, or one that only says that it
// failed: its cause is the last line of the build's own output, which pip ends with "[end of output]". The packages of
// a conflict are in a paragraph of their own.
#include "hosting/processes/pip_error.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace p2p {
namespace {

constexpr std::size_t most_lines = 4;
constexpr std::size_t most_characters = 300;  // of one line

using Lines = std::vector<std::string_view>;

Lines lines_with_text(std::string_view output) {
  Lines lines;
  while (!output.empty()) {
    std::string_view line = output.substr(0, output.find('\n'));
    output.remove_prefix(std::min(output.size(), line.size() + 1));
    const auto first = line.find_first_not_of(" \t\r");
    line = first == line.npos ? std::string_view()
                              : line.substr(first, line.find_last_not_of(" \t\r") - first + 1);
    lines.push_back(line.substr(0, most_characters));  // empty ones end paragraphs
  }
  return lines;
}

bool is_remark(std::string_view line) {
  constexpr std::array remarks =
      std::to_array<std::string_view>({"note:", "hint:", "[notice]", "WARNING:", "╰─>", "[end of output]"});
  return line.empty() || std::ranges::any_of(remarks, [&](auto remark) { return line.starts_with(remark); });
}

void add_new(Lines& all, std::string_view line) {
  constexpr std::string_view mark = "ERROR: ";
  if (line.starts_with(mark)) line.remove_prefix(mark.size());
  if (!line.empty() && std::ranges::find(all, line) == all.end()) all.push_back(line);
}

Lines errors_in(const Lines& lines) {
  Lines errors;
  std::string_view last;  // with text
  bool in_conflict = false;
  for (std::string_view line : lines) {
    if (line == "[end of output]") add_new(errors, last);
    if (in_conflict) add_new(errors, line);
    in_conflict = (in_conflict && !line.empty()) || line == "The conflict is caused by:";
    if (line.starts_with("ERROR: ") && !line.contains("ResolutionImpossible")) add_new(errors, line);
    if (!line.empty()) last = line;
  }
  if (!errors.empty() && errors.back().ends_with("Exception:")) errors.back() = last;  // pip itself broke
  return errors;
}

/// What an administrator can do about it, if the output tells.
std::string_view explanation(std::string_view output) {
  constexpr std::array causes = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"ProxyError", " (the proxy cannot be reached)"},
      {"CERTIFICATE_VERIFY_FAILED", " (the certificate of the package index is not trusted)"},
      {"NewConnectionError", " (the package index cannot be reached)"},
      {"NameResolutionError", " (the package index cannot be reached)"},
      {"ConnectTimeoutError", " (the package index cannot be reached)"},
  });
  const auto* cause =
      std::ranges::find_if(causes, [&](const auto& one) { return output.contains(one.first); });
  return cause == causes.end() ? std::string_view() : cause->second;
}

}  // namespace

std::string pip_error(std::string_view output) {
  Lines lines = lines_with_text(output);
  Lines errors = errors_in(lines);
  if (errors.empty()) {
    std::erase_if(lines, is_remark);
    errors = std::move(lines);
  }
  if (errors.size() > most_lines) errors.erase(errors.begin(), errors.end() - most_lines);
  std::string text;
  for (const std::string_view line : errors) (text += text.empty() ? "" : "; ") += line;
  return text.empty() ? text : text + std::string(explanation(output));
}

}  // namespace p2p
