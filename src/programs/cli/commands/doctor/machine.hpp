// The checks of `doctor` on this machine alone: folders, ports, the token secret, limits. They change and
// create nothing.
#pragma once

#include <optional>
#include <span>
#include <string>

#include <sys/types.h>
#include <unistd.h>

#include "audit/audit_limits.hpp"
#include "base/endpoint.hpp"
#include "base/secrets/secret.hpp"
#include "cli/commands/doctor/report.hpp"

namespace p2p {

/// It exists or can be created, is private to this user, and is writable.
void check_state_dir(const std::string& path, DoctorReport& report);
/// Free space and inodes on the file system of the state directory.
void check_space(const std::string& path, DoctorReport& report);
void report_space(const std::string& path, std::uint64_t bytes, std::uint64_t files, DoctorReport& report);
/// How much the audit logs of this machine's nodes take, and from when their oldest record is. `file`: the setting
/// audit.file; empty: they are in the state directory.
void check_audit_log(const std::string& state_dir, const std::string& file, DoctorReport& report);
void report_audit_log(const AuditUsage& usage, std::uint64_t disk_bytes, DoctorReport& report);

/// Who runs the nodes with this state directory: its owner if root asks, else the current user.
[[nodiscard]] uid_t user_of_node(const std::string& state_dir);
/// It exists, is readable, only trusted users can change it; also checks each service in it. `user`: who runs the
/// node.
void check_services_dir(const std::string& path, DoctorReport& report, uid_t user = ::geteuid());

/// Reports the program that uses a port; a port used by p2p_admin itself is fine.
void check_ports(const std::string& address, std::span<const std::uint16_t> ports, DoctorReport& report);

/// Warns about a proxy that may give strangers an administrator's rights on a node at one of these ports.
void check_proxies(std::span<const std::uint16_t> ports, DoctorReport& report);

/// It is long enough and not a well-known default.
void check_secret_strength(const std::optional<Secret>& secret, DoctorReport& report);

/// `limit`: open file descriptors allowed for a node.
void report_open_files(std::uint64_t limit, DoctorReport& report);
void check_open_files(DoctorReport& report);

}  // namespace p2p
