#include "root_helper/variables.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <unistd.h>

#include "root_helper/request.hpp"

namespace p2p::root_helper {
namespace {

/// Prefixes of NAME=VALUE.
constexpr std::array of_the_account = std::to_array<std::string_view>(
    {"HOME=", "USER=", "LOGNAME=", "SHELL=", "PATH=", "MAIL=", "TMPDIR=", "XDG_"});
constexpr std::array of_the_unit = std::to_array<std::string_view>(
    {"NOTIFY_SOCKET=", "WATCHDOG_PID=", "WATCHDOG_USEC=", "LISTEN_PID=", "LISTEN_FDS=", "LISTEN_FDNAMES=",
     "INVOCATION_ID=", "JOURNAL_STREAM=", "SYSTEMD_EXEC_PID=", "CREDENTIALS_DIRECTORY=", "STATE_DIRECTORY=",
     "CACHE_DIRECTORY=", "RUNTIME_DIRECTORY="});

bool is_passed(std::string_view variable) {
  const auto matches = [&](std::string_view prefix) { return variable.starts_with(prefix); };
  return !is_for_loader(variable) && std::ranges::none_of(of_the_account, matches) &&
         std::ranges::none_of(of_the_unit, matches);
}

}  // namespace

bool is_for_loader(std::string_view variable) { return variable.starts_with("LD_"); }

std::vector<std::string> command_variables(const std::vector<std::string>& own,
                                           const std::vector<std::string>& callers) {
  std::vector<std::string> variables;
  std::set<std::string_view> names;
  const auto add = [&](std::string_view variable) {
    if (names.insert(variable.substr(0, variable.find('='))).second) variables.emplace_back(variable);
  };
  for (const std::string& variable : callers)
    if (is_passed(variable)) add(variable);
  for (const std::string& variable : own) add(variable);
  return variables;
}

std::vector<std::string> own_variables() {
  std::vector<std::string> variables;
  for (char** variable = environ; *variable != nullptr; ++variable)
    if (is_assignment(*variable)) variables.emplace_back(*variable);
  return variables;
}

}  // namespace p2p::root_helper
