#include "mounts.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/un.h>

#include "descriptor.hpp"
#include "proc_reader.hpp"
#include "text_scan.hpp"

namespace system_service {
namespace {

constexpr std::string_view disks_socket = "/run/p2p-admin-disks.sock";

/// Memory, kernel interfaces and views of other file systems. Any other type counts if it reports a size.
constexpr std::string_view without_storage =
    " aufs binder binfmt_misc bpf cgroup cgroup2 configfs cpuset debugfs devpts devtmpfs efivarfs"
    " fuse.fuse-overlayfs fuse.gvfsd-fuse fuse.lxcfs fuse.portal fusectl hugetlbfs mqueue nfsd nsfs proc"
    " pstore ramfs resctrl rootfs rpc_pipefs securityfs selinuxfs sysfs tmpfs tracefs ";

/// Unrelated FUSE file systems often have the same source, such as the name of their program.
bool identifies_storage(std::string_view device, std::string_view type) {
  if (device == "none" || device == "/dev/fuse") return false;
  return !type.starts_with("fuse") || device.find_first_of(":/") != device.npos;
}

bool holds_files(std::string_view device, std::string_view type, std::string_view mount) {
  if (type == "overlay") return mount == "/";
  if (mount.starts_with("/dev/"))
    return false;  // a container's /dev/console, which a sandbox hides from `is_file`
  if (type == "squashfs" || type == "iso9660" || type == "erofs") return false;
  if (type == "fuse.snapfuse" || type.starts_with("fuse.squashfuse") || type.ends_with(".AppImage"))
    return false;
  if (type == "autofs") return false;  // a query would mount it
  return device.starts_with('/') ||
         (!type.empty() && !without_storage.contains(' ' + std::string(type) + ' '));
}

/// Blanks and backslashes in names are written as `\040`.
std::string unescaped(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto digit = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '7'; };
    if (text[i] != '\\' || !digit(i + 1) || !digit(i + 2) || !digit(i + 3)) {
      out += text[i];
      continue;
    }
    out += static_cast<char>((text[i + 1] - '0') * 64 + (text[i + 2] - '0') * 8 + (text[i + 3] - '0'));
    i += 3;
  }
  return out;
}

struct MountEntry {
  std::string_view device;
  std::string mount;
  std::string_view type;
};

MountEntry next_mount_entry(std::string_view& mounts_text) {
  std::string_view line = next_line(mounts_text);
  return {next_word(line), unescaped(next_word(line)), next_word(line)};
}

/// Empty when nothing is mounted there, or a later mount may cover it.
std::string_view device_at(std::string_view mount, std::string_view mounts_text) {
  std::string_view device;
  while (!mounts_text.empty()) {
    const MountEntry entry = next_mount_entry(mounts_text);
    if (entry.mount == mount)
      device = entry.device;
    else if (mount.starts_with(entry.mount + '/'))
      device = {};
  }
  return device;
}

/// Such as /etc/hosts in a container. Uses only cached attributes, since the file system may hang.
bool is_mounted_file(const std::string& mount) {
  struct statx about{};
  return ::statx(AT_FDCWD, mount.c_str(), AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &about) == 0 &&
         (about.stx_mask & STATX_TYPE) != 0 && !S_ISDIR(about.stx_mode);
}

bool may_use_disks_socket() { return ::access(disks_socket.data(), W_OK) == 0; }

/// Blocks for as long as the file system does, like statvfs.
std::optional<FileSystemUsage> ask_for_disk_space(const std::string& mount) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  disks_socket.copy(address.sun_path, disks_socket.size());
  const Descriptor connection(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (::connect(connection.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::send(connection.get(), mount.data(), mount.size(), MSG_NOSIGNAL) != std::ssize(mount) ||
      ::shutdown(connection.get(), SHUT_WR) != 0)
    return std::nullopt;
  std::array<char, 256> response{};
  if (::recv(connection.get(), response.data(), response.size() - 1, MSG_WAITALL) <= 0) return std::nullopt;
  std::string_view rest(response.data()), line = next_line(rest);
  const DiskSpace space{next_number(line), next_number(line), next_number(line)};
  return space.total > 0 ? std::optional(FileSystemUsage{space, next_number(rest), next_number(rest)})
                         : std::nullopt;
}

}  // namespace

std::string read_machine_mounts() {
  std::string text = may_use_disks_socket() ? read_text("/proc/1/mounts") : std::string();
  return text.empty() ? read_text("/proc/self/mounts") : text;  // `hidepid` hides process 1
}

bool is_hidden_mount(std::string_view mount, std::string_view own, std::string_view machine) {
  const std::string_view device = device_at(mount, own);
  return device.empty() || device != device_at(mount, machine);
}

std::vector<std::string> real_mounts(std::string_view mounts_text, std::size_t most, IsMountedFile is_file) {
  std::vector<std::string> mounts;
  std::vector<std::string_view> devices;
  while (!mounts_text.empty() && mounts.size() < most) {
    auto [device, mount, type] = next_mount_entry(mounts_text);
    if (mount.empty() || !holds_files(device, type, mount)) continue;
    if (std::ranges::find(devices, device) != devices.end() ||
        std::ranges::find(mounts, mount) != mounts.end())
      continue;
    // A path into a network file system is not looked up, since even that may wait for the server.
    const bool is_local = device.starts_with("/dev/");
    if (is_file != nullptr && is_local && is_file(mount)) continue;
    if (identifies_storage(device, type)) devices.push_back(device);
    mounts.push_back(std::move(mount));
  }
  return mounts;
}

std::vector<std::string> read_real_mounts(std::size_t most) {
  return real_mounts(read_machine_mounts(), most, &is_mounted_file);
}

std::optional<FileSystemUsage> read_file_system_usage(const std::string& mount) {
  if (may_use_disks_socket() && is_hidden_mount(mount, read_text("/proc/self/mounts"), read_machine_mounts()))
    return ask_for_disk_space(mount);
  struct statvfs facts{};
  // What is mounted below /home after the node's start is listed in the sandbox too, but cannot be reached there.
  if (::statvfs(mount.c_str(), &facts) != 0)
    return (errno == EACCES || errno == ENOENT) && may_use_disks_socket() ? ask_for_disk_space(mount)
                                                                          : std::nullopt;
  if (facts.f_blocks == 0) return std::nullopt;
  const auto bytes = [&](fsblkcnt_t blocks) { return static_cast<std::int64_t>(blocks * facts.f_frsize); };
  return FileSystemUsage{
      {bytes(facts.f_blocks), bytes(facts.f_blocks - facts.f_bfree), bytes(facts.f_bavail)},
      static_cast<std::int64_t>(facts.f_files),
      static_cast<std::int64_t>(facts.f_ffree)};
}

std::optional<DiskSpace> read_disk_space(const std::string& mount) {
  return read_file_system_usage(mount).transform([](const FileSystemUsage& usage) { return usage.bytes; });
}

}  // namespace system_service
