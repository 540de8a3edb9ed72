// The file systems of the machine that hold files, and their disk space.
//
// The sandbox of a packaged node has mounts of its own, and shows an empty file system at /home. Such a node reads the
// mounts of process 1, and asks packaging/p2p-admin-disks.socket about those that it cannot see.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <system/api.hpp>

namespace system_service {

/// A text in the format of /proc/self/mounts.
[[nodiscard]] std::string read_machine_mounts();

/// Whether `mount` leads to another file system with the mounts `own` than with those of the `machine`. In doubt, true.
[[nodiscard]] bool is_hidden_mount(std::string_view mount, std::string_view own, std::string_view machine);

/// The mount points of disks and network file systems. Left out are memory and pseudo file systems, read-only
/// images, further mounts of the same device, and overlays except for a container's root. At most 64.
[[nodiscard]] std::vector<std::string> real_mounts(std::string_view mounts_text);

/// Queries the file system, which may hang if it is on the network. Nothing when the query fails.
[[nodiscard]] std::optional<DiskSpace> read_disk_space(const std::string& mount);

}  // namespace system_service
