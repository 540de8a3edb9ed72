#include "host/stated_level.hpp"

#include <algorithm>
#include <utility>

#include "base/text/lower_case.hpp"

namespace p2p {

std::optional<LogLevel> stated_level(std::string_view line) {
  constexpr std::size_t max_searched = 80;
  constexpr std::string_view separators = " \t[]:=\"|,";
  constexpr std::pair<std::string_view, LogLevel> names[] = {
      {"debug", LogLevel::info},     {"info", LogLevel::info},    {"notice", LogLevel::info},
      {"warn", LogLevel::warn},      {"warning", LogLevel::warn}, {"error", LogLevel::error},
      {"critical", LogLevel::error}, {"fatal", LogLevel::error}};
  if (line.starts_with(' ')) return std::nullopt;  // such as source code in a traceback
  for (std::size_t at = 0; at < std::min(line.size(), max_searched);) {
    const std::string_view before = line.substr(0, at);
    const std::string_view word = line.substr(at, line.find_first_of(separators, at) - at);
    at += word.size() + 1;
    const bool is_label =
        before.ends_with('[') || before.ends_with("level=") || before.ends_with(R"("level":")") ||
        std::ranges::all_of(word, [](char letter) { return letter >= 'A' && letter <= 'Z'; });
    if (!is_label) continue;
    const std::string label = lower_case(std::string(word));
    for (const auto& [name, level] : names)
      if (label == name) return level;
  }
  return std::nullopt;
}

}  // namespace p2p
