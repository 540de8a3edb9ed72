#include "cli/commands/access/ui_browser.hpp"

#include <chrono>
#include <string_view>
#include <system_error>
#include <utility>

#include <sys/wait.h>
#include <unistd.h>

#include "base/processes/spawn.hpp"
#include "base/result.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds browser_check_interval{500};

/// Not a ChildProcess: that ends with its parent, and forbids the new privileges that a browser's sandbox needs.
Result<pid_t> spawn_browser(const std::vector<std::string>& words,
                            const std::vector<std::string>& variables) {
  const auto pid = spawn_program({.arguments = words,
                                  .environment = variables,
                                  .searches_path = true,
                                  .keeps_descriptors = true,
                                  .keeps_signal_mask = true});
  if (pid) return *pid;
  return fail(Errc::unavailable, words.front() + ": " + std::generic_category().message(pid.error().number));
}

void watch_browser(Executor& loop, pid_t process, std::function<void()> on_failure) {
  loop.post_at(loop.clock().now() + browser_check_interval,
               [&loop, process, on_failure = std::move(on_failure)] {
                 int status = 0;
                 if (::waitpid(process, &status, WNOHANG) == 0)
                   return watch_browser(loop, process, on_failure);
                 if (status != 0) on_failure();
               });
}

std::vector<std::string> browser_words(std::string_view command, const std::string& link) {
  std::vector<std::string> words;
  for (const std::string_view part : split_text(command, ' ')) {
    std::string word(part);
    if (const std::size_t place = word.find("%s"); place != std::string::npos) word.replace(place, 2, link);
    if (!word.empty()) words.push_back(std::move(word));
  }
  if (!words.empty() && !command.contains("%s")) words.push_back(link);
  return words;
}

}  // namespace

DesktopEnvironment read_desktop_environment() {
  DesktopEnvironment desktop;
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry, name = variable.substr(0, variable.find('='));
    if (!name.starts_with("P2P_") && name != "JWT_SECRET_KEY") desktop.variables.emplace_back(variable);
    if (variable.size() <= name.size() + 1) continue;
    if (name == "BROWSER") desktop.browser = variable.substr(name.size() + 1);
    if (name == "DISPLAY" || name == "WAYLAND_DISPLAY") desktop.has_display = true;
    if (name == "SSH_CONNECTION") desktop.is_over_ssh = true;
  }
  return desktop;
}

std::vector<std::vector<std::string>> browser_commands(const DesktopEnvironment& desktop,
                                                       const std::string& link) {
  std::vector<std::vector<std::string>> commands;
  for (const std::string_view command : split_text(desktop.browser, ':'))
    if (std::vector<std::string> words = browser_words(command, link); !words.empty())
      commands.push_back(std::move(words));
  if (commands.empty() && desktop.has_display) commands.push_back({"xdg-open", link});
  return commands;
}

void open_browser(Executor& loop, const DesktopEnvironment& desktop, const std::string& link,
                  const std::function<void(const std::string& why)>& on_failure) {
  std::string why = "there is no desktop, and BROWSER is not set";
  for (const std::vector<std::string>& words : browser_commands(desktop, link)) {
    const Result<pid_t> process = spawn_browser(words, desktop.variables);
    if (process) return watch_browser(loop, *process, std::bind_front(on_failure, words.front() + " failed"));
    why = process.error().message();
  }
  on_failure(why);
}

}  // namespace p2p
