// ProgramSettings: the table [program] of service.toml, for an ordinary program that the runner turns into a
// service. Header only, because the runner does not link the framework.
#pragma once

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// The range of `port = "auto"`.
inline constexpr std::uint16_t first_auto_port = 20000, last_auto_port = 29999;

/// The values of environment variables, by name.
using ProgramVariables = std::map<std::string, std::string, std::less<>>;

struct ProgramSettings {
  std::vector<std::string> run{};  ///< never empty
  bool auto_port = false;
  std::uint16_t fixed_port = 0;  ///< 0: automatic, or none
  /// At most one of the two is set. Without either, the port must accept connections, if there is one.
  std::string check_path{};
  std::vector<std::string> check_command{};
  ProgramVariables env{};                   ///< its values can name all variables except its own keys
  std::vector<std::string> secret_files{};  ///< keys of [vars] that are passed as the path of a private file
  int stop_signal = SIGTERM;
  std::chrono::milliseconds linger{5'000};  ///< between unlisting a copy and stopping it
  std::uint16_t relay = 0;                  ///< 0: none
  int endpoints_signal = 0;                 ///< 0: none
  std::vector<std::string> release{};       ///< runs once before a new version is rolled out; empty: none
  std::chrono::milliseconds release_timeout = std::chrono::hours(1);

  [[nodiscard]] bool has_port() const noexcept { return auto_port || fixed_port != 0; }
  [[nodiscard]] bool operator==(const ProgramSettings&) const = default;
};

/// Replaces each `${NAME}` in an item of `run`, `check_command`, `release` or `env`. Values are not expanded again, and a
/// missing one is empty. `$${` gives `${`, and any other `$` stays. Appends every NAME to `names`.
[[nodiscard]] inline std::string expand_variables(std::string_view text, const ProgramVariables& values,
                                                  std::vector<std::string>* names = nullptr) {
  std::string expanded;
  while (!text.empty()) {
    if (text.starts_with("$${")) {
      expanded += "${";
      text.remove_prefix(3);
    } else if (text.starts_with("${")) {
      const std::size_t end = text.find('}');
      const std::string_view name = end == text.npos ? text : text.substr(2, end - 2);
      if (const auto found = values.find(name); found != values.end()) expanded += found->second;
      if (names != nullptr) names->emplace_back(name);
      text.remove_prefix(std::min(end, text.size() - 1) + 1);
    } else {
      expanded += text.front();
      text.remove_prefix(1);
    }
  }
  return expanded;
}

}  // namespace p2p
