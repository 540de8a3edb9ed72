// The checks of `doctor` and `config check` on a node of the Debian package.
#pragma once

#include "cli/commands/doctor/report.hpp"
#include "cli/commands/setup/packaged_node.hpp"

namespace p2p {

/// Whether the unit runs, and starts at boot.
void report_unit(const PackagedUnit& unit, DoctorReport& report);

/// Whether the node can use the files and folders that its settings name, in its sandbox. Reports failures only. The
/// caller acts as the node's user.
void check_named_paths(const PackagedUnit& unit, const Config& config, DoctorReport& report);

/// Whether the root socket is on, and what that means.
[[nodiscard]] std::string root_socket_text();

/// Whether services can get their own accounts, and how to allow that.
void check_launcher(DoctorReport& report);

/// The file from which systemd passes the node its secret for tokens; empty: none. Only root can see it.
[[nodiscard]] std::string secret_credential();

}  // namespace p2p
