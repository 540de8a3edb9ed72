// How systemctl is called, and what its exit means. Starts nothing itself; the commands run in a CommandPool.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/error.hpp>

#include "command.hpp"

namespace system_service {

/// The first program `name` in the folders of `path` (the variable PATH), or nothing.
[[nodiscard]] std::optional<std::string> find_program(std::string_view path, std::string_view name);

/// The program that runs a command as root, if this node is not root itself and the administrator has enabled the unit
/// behind it (packaging/p2p-admin-root.socket); else nothing.
[[nodiscard]] std::optional<std::string> find_root_helper(std::string_view path);

/// Whether systemd refused an action for lack of rights.
[[nodiscard]] bool needs_root(const CommandOutcome& outcome);
constexpr std::string_view enable_root_helper =
    "The node's user is not allowed to do that. If the p2p-admin package is installed, allow it by running "
    "this as root:\n  systemctl enable --now p2p-admin-root.socket\n";

/// `environment` with variables that make the output easy to parse.
[[nodiscard]] std::vector<std::string> systemctl_environment(std::vector<std::string> environment);

/// The arguments of journalctl for the last log lines of a unit. `since`: "2026-12-24T17:42:44.123Z"; empty: any time.
[[nodiscard]] std::vector<std::string> journal_arguments(const std::string& unit, std::string_view since);
/// Its lines; when the node's user may not read them, one that says what right is missing.
[[nodiscard]] std::vector<std::string> journal_lines(const CommandOutcome& outcome);

/// "systemd is not running here"
[[nodiscard]] p2p::Error no_systemd(std::string_view why);

/// Throws when systemctl did not finish in time, or when systemd is not running.
void check_systemctl(const CommandOutcome& outcome);

}  // namespace system_service
