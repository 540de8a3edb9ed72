#include "jobs/kinds/upgrade_command.hpp"

#include <charconv>
#include <ranges>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr std::string_view upgrade_prefix = "p2p_admin __upgrade ", previous_option = "--previous=";

std::chrono::seconds seconds_in_word(std::string_view word) {
  std::uint32_t number = 0;
  (void)std::from_chars(word.data(), word.data() + word.size(), number);
  return std::chrono::seconds(number);
}

}  // namespace

bool is_sha256_text(std::string_view text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string command_of_upgrade(const UpgradeJob& upgrade) {
  std::string line = std::string(upgrade_prefix) + upgrade.action;
  if (upgrade.packages.empty()) return line;
  for (const std::string& hash : upgrade.packages) line += ' ' + hash;
  for (const std::string& hash : upgrade.previous) line += fmt::format(" {}{}", previous_option, hash);
  return line + fmt::format(" --healthy-for {} --timeout {} --keep {}", upgrade.healthy_for.count(),
                            upgrade.timeout.count(), upgrade.keep.count());
}

std::optional<UpgradeJob> upgrade_in(std::string_view command) {
  if (!command.starts_with(upgrade_prefix)) return std::nullopt;
  UpgradeJob upgrade{.is_prepared = true};
  std::string_view before;
  for (const auto range : std::views::split(command.substr(upgrade_prefix.size()), ' ')) {
    const std::string_view word(range.begin(), range.end());
    if (word == "check" || word == "rollback" || word == "finish") upgrade.action = word;
    if (is_sha256_text(word)) upgrade.packages.emplace_back(word);
    if (word.starts_with(previous_option) && is_sha256_text(word.substr(previous_option.size())))
      upgrade.previous.emplace_back(word.substr(previous_option.size()));
    if (before == "--healthy-for") upgrade.healthy_for = seconds_in_word(word);
    if (before == "--timeout") upgrade.timeout = seconds_in_word(word);
    if (before == "--keep") upgrade.keep = seconds_in_word(word);
    before = word;
  }
  return command_of_upgrade(upgrade) == command ? std::optional(upgrade) : std::nullopt;
}

}  // namespace p2p
