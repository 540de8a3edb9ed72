// The file systems of the machine that hold files, and their disk space.
//
// The sandbox of a packaged node has mounts of its own, and shows an empty file system at /home. Such a node reads the
// mounts of process 1, and asks packaging/p2p-admin-disks.socket about those that it cannot see.
#pragma once

#include <cstddef>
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

inline constexpr std::size_t max_mounts = 64;  ///< in the metrics, which are sent often

using IsMountedFile = bool (*)(const std::string& mount);

/// The first `most` mount points of disks and network file systems. Left out are memory and pseudo file systems,
/// read-only images, single files, further mounts of the same device, and overlays except for a container's root.
[[nodiscard]] std::vector<std::string> real_mounts(std::string_view mounts_text,
                                                   std::size_t most = max_mounts,
                                                   IsMountedFile is_file = nullptr);
/// The same for this machine.
[[nodiscard]] std::vector<std::string> read_real_mounts(std::size_t most = max_mounts);

struct FileSystemUsage {
  DiskSpace bytes;
  std::int64_t inodes = 0, free_inodes = 0;  ///< both 0 where their number has no limit
};

/// Queries the file system, which may hang if it is on the network. Nothing when the query fails.
[[nodiscard]] std::optional<FileSystemUsage> read_file_system_usage(const std::string& mount);
[[nodiscard]] std::optional<DiskSpace> read_disk_space(const std::string& mount);

}  // namespace system_service
