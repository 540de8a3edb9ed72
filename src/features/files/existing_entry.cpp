#include "files/existing_entry.hpp"

#include <cerrno>

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include "base/files/file_io.hpp"
#include "files/file_names.hpp"
#include "files/piece_reader.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t mounted_entry = 0x2000;  // STATX_ATTR_MOUNT_ROOT, which older headers lack
constexpr std::uint64_t frozen_entry = STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND;

std::uint64_t flags_of_entry(int folder, const std::string& name) {
  struct statx facts{};
  return ::statx(folder, name.c_str(), AT_SYMLINK_NOFOLLOW, 0, &facts) == 0 ? facts.stx_attributes : 0;
}

std::unexpected<Error> not_permitted(std::string_view shown, std::string_view what) {
  errno = EPERM;
  return file_failure(shown, what);
}

bool acts_as_owner(uid_t owner) { return ::geteuid() == 0 || ::geteuid() == owner; }
bool may_give_group(gid_t group) {
  return ::geteuid() == 0 || group == ::getegid() || ::group_member(group) != 0;
}

Result<void> copy_whole_file(int from, int to, std::uint64_t size, bool is_sparse, const std::string& shown) {
  const Result<void> copied = PieceReader().read(from, 0, size, shown, [&](std::string_view piece) {
    return is_sparse ? append_with_holes(to, piece, shown) : write_all(to, piece, shown);
  });
  if (copied && ::ftruncate(to, static_cast<off_t>(size)) != 0) return file_failure(shown, "writing");
  return copied ? sync_file(to, shown) : copied;
}

/// So that a full disk leaves the old contents. The blocks of a sparse file can only be counted, not reserved. Sets errno.
bool has_room_for_part(int file, const PartFile& part, bool is_sparse) {
  if (!is_sparse)
    return ::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(part.size())) == 0 ||
           (errno != ENOSPC && errno != EDQUOT);
  struct stat old{}, next{};
  struct statfs disk{};
  if (::fstat(file, &old) != 0 || ::fstat(part.fd(), &next) != 0 || ::fstatfs(file, &disk) != 0) return false;
  const auto free = static_cast<std::int64_t>(::geteuid() == 0 ? disk.f_bfree : disk.f_bavail);
  errno = ENOSPC;
  return disk.f_blocks == 0 || (next.st_blocks - old.st_blocks) * 512 <= free * disk.f_bsize;
}

}  // namespace

bool ExistingEntry::has_capabilities() const {
  return is(S_IFREG) && has_xattr(path_of_descriptor(folder) + '/' + name, capability_xattr);
}

bool ExistingEntry::has_writable_folder() const { return ::faccessat(folder, ".", W_OK, AT_EACCESS) == 0; }

Result<void> ExistingEntry::check_rename() const {
  if (is(0)) return {};
  const std::uint64_t flags = flags_of_entry(folder, name);
  if ((flags & mounted_entry) != 0)
    return fail(
        Errc::conflict,
        shown_bytes(shown) + ": not replaced, because it is a mount point; write into it with --in-place");
  return (flags & frozen_entry) != 0 ? not_permitted(shown, "replacing an immutable or append-only file")
                                     : Result<void>();
}

Result<void> ExistingEntry::check_overwrite() const {
  // Writing to these controls processes and the kernel, which the right to copy files does not include.
  if (struct statfs system{}; ::fstatfs(folder, &system) == 0 &&
                              (system.f_type == PROC_SUPER_MAGIC || system.f_type == SYSFS_MAGIC ||
                               system.f_type == CGROUP_SUPER_MAGIC || system.f_type == CGROUP2_SUPER_MAGIC))
    return fail(Errc::conflict,
                shown_bytes(shown) + ": not written, because it is a kernel interface; use p2p_admin run");
  const UniqueFd file(::openat(folder, name.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  return file ? Result<void>() : file_failure(shown, "writing");
}

Result<void> ExistingEntry::check_change(const WantedAttributes& wanted) const {
  if (wanted.changes_to(facts).empty()) return {};
  if (::faccessat(folder, is(S_IFLNK) ? "." : name.c_str(), W_OK, AT_EACCESS) != 0 && errno == EROFS)
    return file_failure(shown, "setting the owner or mode");
  const gid_t group = wanted.group.value_or(facts.st_gid);
  if (!acts_as_owner(facts.st_uid) || !acts_as_owner(wanted.user.value_or(facts.st_uid)) ||
      (group != facts.st_gid && !may_give_group(group)) || (flags_of_entry(folder, name) & frozen_entry) != 0)
    return not_permitted(shown, "setting the owner or mode");
  return {};
}

Result<void> ExistingEntry::check_create(const WantedAttributes& wanted, bool inherits) const {
  struct stat above{};
  if (folder >= 0 && (!has_writable_folder() || ::fstat(folder, &above) != 0))
    return file_failure(shown, "writing");
  const gid_t first_group = (above.st_mode & S_ISGID) != 0 ? above.st_gid : ::getegid();
  const gid_t group = wanted.group.value_or(inherits ? facts.st_gid : first_group);
  if (!acts_as_owner(wanted.user.value_or(inherits ? facts.st_uid : ::geteuid())) ||
      (group != first_group && !may_give_group(group)))
    return not_permitted(shown, wanted.user || wanted.group ? "setting the owner" : "keeping its owner");
  if (!is(0) && (above.st_mode & S_ISVTX) != 0 && !acts_as_owner(facts.st_uid) &&
      !acts_as_owner(above.st_uid))
    return not_permitted(shown, "replacing");
  return {};
}

Result<std::string> ExistingEntry::backup_name() const {
  if (is(S_IFREG) && ::faccessat(folder, name.c_str(), R_OK, AT_EACCESS) != 0)
    return file_failure(shown, "making a backup");
  for (std::size_t number = 1;; ++number) {
    std::string backup = fmt::format("{}.~{}~", name, number);
    if (struct stat used{}; ::fstatat(folder, backup.c_str(), &used, AT_SYMLINK_NOFOLLOW) == 0) continue;
    if (errno != ENOENT) return file_failure(shown, "making a backup");
    return backup;
  }
}

Result<void> ExistingEntry::back_up(const std::string& backup) const {
  if (is(S_IFLNK))
    return ::linkat(folder, name.c_str(), folder, backup.c_str(), 0) == 0
               ? Result<void>()
               : file_failure(shown, "making a backup");
  const Result<OpenedFile> old = open_regular_file(folder, name, O_NOFOLLOW, shown);
  if (!old) return fail(old.error());
  const std::string subject = "the backup of " + shown_bytes(shown);
  Result<PartFile> copy = PartFile::open(folder, backup, false, 0, subject);
  if (!copy) return fail(copy.error());
  // Without set-ID bits, because a program is often replaced for its security holes.
  Result<void> done =
      inherit_attributes(copy->fd(), folder, name,
                         {old->facts.st_uid, old->facts.st_gid, old->facts.st_mode & 0777}, 0, subject);
  if (done)
    done =
        copy_whole_file(old->fd.get(), copy->fd(), size_of_file(old->facts), has_holes(old->facts), subject);
  if (done && ::renameat(folder, copy->name().c_str(), folder, backup.c_str()) != 0)
    return file_failure(subject, "writing");
  return done ? sync_folder_at(folder, subject) : done;
}

Result<void> ExistingEntry::overwrite(const PartFile& part, bool is_sparse,
                                      const WantedAttributes& wanted) const {
  const UniqueFd file(::openat(folder, name.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat now{};
  if (!file || ::fstat(file.get(), &now) != 0) return file_failure(shown, "writing");
  if (now.st_dev != facts.st_dev || now.st_ino != facts.st_ino)
    return fail(Errc::conflict, shown_bytes(shown) + ": it was replaced during the copy; copy it again");
  if (!has_room_for_part(file.get(), part, is_sparse)) return file_failure(shown, "writing");
  // Neither contents may be readable under the mode of the other.
  WantedAttributes narrow = wanted;
  narrow.mode = wanted.mode_for(now) & now.st_mode;
  if (!narrow.changes_to(now).empty())
    if (auto changed = change_attributes(folder, name, narrow, shown); !changed) return changed;
  if (is_sparse && ::ftruncate(file.get(), 0) != 0) return file_failure(shown, "writing");
  if (auto copied = copy_whole_file(part.fd(), file.get(), part.size(), is_sparse, shown_bytes(shown));
      !copied)
    return fail(copied.error().code(),
                copied.error().message() + "; the file is incomplete now, so copy it again");
  if (wanted.mode_for(now) != (*narrow.mode & 01777) && acts_as_owner(now.st_uid) &&
      ::fchmod(file.get(), wanted.mode_for(now)) != 0)
    return file_failure(shown, "setting the mode");
  return {};
}

}  // namespace p2p
