// Opens a link in the user's browser: with the command in BROWSER, or else with xdg-open on a desktop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"

namespace p2p {

struct DesktopEnvironment {
  std::string browser{};  ///< BROWSER: commands, separated by colons; %s stands for the link
  bool has_display = false, is_over_ssh = false;
  std::vector<std::string>
      variables{};  ///< for the browser: all but those of p2p_admin, which may hold secrets
};

[[nodiscard]] DesktopEnvironment read_desktop_environment();

/// The commands to try, as words; none where there is no browser.
[[nodiscard]] std::vector<std::vector<std::string>> browser_commands(const DesktopEnvironment& desktop,
                                                                     const std::string& link);

/// Starts the first command that exists, in a session of its own, so that the browser outlives Ctrl-C. `on_failure` is
/// called when none starts, or on the loop when it fails later.
void open_browser(Executor& loop, const DesktopEnvironment& desktop, const std::string& link,
                  const std::function<void(const std::string& why)>& on_failure);

}  // namespace p2p
