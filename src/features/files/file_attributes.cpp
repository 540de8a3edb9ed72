#include "files/file_attributes.hpp"

#include <cerrno>
#include <charconv>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grp.h>
#include <linux/posix_acl.h>
#include <pwd.h>
#include <sys/xattr.h>

#include "files/confined_folder.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_account_entry = std::size_t{1} << 20;  // a group lists all its members
constexpr std::size_t max_xattr_bytes = 65'536;  // the kernel's limit for a value and for the list

std::optional<unsigned> whole_number(const std::string& text, int base) {
  unsigned number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc() || end != text.data() + text.size() || number == ~0U) return std::nullopt;
  return number;
}

template <class Entry>
std::optional<unsigned> id_of_name(const std::string& name, unsigned Entry::* id,
                                   int (*look_up)(const char*, Entry*, char*, std::size_t, Entry**)) {
  std::string buffer(max_account_entry, '\0');
  Entry entry{}, *found = nullptr;
  (void)look_up(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  return found != nullptr ? entry.*id : whole_number(name, 10);
}

/// Those that describe the old contents are left behind, as they would be by a write.
bool is_kept_xattr(std::string_view name) {
  return name != capability_xattr && name != "security.ima" && name != "security.evm";
}

Result<void> inherit_xattrs(int fd, const std::string& old_path, std::string_view shown) {
  (void)::fremovexattr(fd,
                       acl_xattr);  // the folder's default, which the old file may not have
  const ssize_t listed = ::llistxattr(old_path.c_str(), nullptr, 0);
  if (listed == 0 || (listed < 0 && errno == ENOTSUP)) return {};
  std::string names(max_xattr_bytes, '\0'), value(max_xattr_bytes, '\0');
  const ssize_t size = ::llistxattr(old_path.c_str(), names.data(), names.size());
  if (size < 0) return file_failure(shown, "reading its extended attributes");
  for (const char* name = names.c_str(); name < names.c_str() + size;
       name += std::string_view(name).size() + 1) {
    if (!is_kept_xattr(name)) continue;
    const ssize_t got = ::lgetxattr(old_path.c_str(), name, value.data(), value.size());
    if (got < 0 || ::fsetxattr(fd, name, value.data(), static_cast<std::size_t>(got), 0) != 0)
      return file_failure(shown, std::string("keeping its attribute ") + name);
  }
  return {};
}

/// If `inherits` is set, copies the owner and ACL of the link's target to `fd`. Returns the mode bits that
/// `fd` may have without granting more access than that target does.
mode_t inherit_through_link(int fd, const std::string& link, bool inherits) {
  struct stat behind{};
  if (::stat(link.c_str(), &behind) != 0) return errno == EACCES ? 0700 : 0777;
  if (!S_ISREG(behind.st_mode)) return 0777;
  (void)::fremovexattr(fd, acl_xattr);
  const bool has_group =
      inherits && (::fchown(fd, behind.st_uid, behind.st_gid) == 0 || ::fchown(fd, ~0U, behind.st_gid) == 0);
  std::string acl(max_xattr_bytes, '\0');
  const ssize_t size = ::getxattr(link.c_str(), acl_xattr, acl.data(), acl.size());
  if (size > 0 &&
      (!has_group || ::fsetxattr(fd, acl_xattr, acl.data(), static_cast<std::size_t>(size), 0) != 0))
    return behind.st_mode & 0700;
  const mode_t of_everyone = behind.st_mode & (behind.st_mode >> 3) & 07;
  return behind.st_mode & (has_group ? 0777 : 0700 | (of_everyone * 011));
}

}  // namespace

bool has_xattr(const std::string& path, const char* name) {
  return ::getxattr(path.c_str(), name, nullptr, 0) > 0;
}

mode_t allowed_new_mode(int folder, mode_t umask) {
  constexpr const char* name = "system.posix_acl_default";
  const std::string path = path_of_descriptor(folder);
  if (!has_xattr(path, name)) return ~umask;
  std::vector<unsigned char> acl(max_xattr_bytes);
  acl.resize(
      static_cast<std::size_t>(std::max<ssize_t>(::getxattr(path.c_str(), name, acl.data(), acl.size()), 0)));
  mode_t user = 0, group = 0, other = 0;
  // As in linux/posix_acl_xattr.h: a version, then entries with a tag, permissions and an id. The mask follows the group.
  for (std::size_t at = 4; at + 8 <= acl.size(); at += 8) {
    if (acl[at] == ACL_USER_OBJ) user = acl[at + 2];
    if (acl[at] == ACL_GROUP_OBJ || acl[at] == ACL_MASK) group = acl[at + 2];
    if (acl[at] == ACL_OTHER) other = acl[at + 2];
  }
  return (user << 6) | (group << 3) | other;
}

bool WantedAttributes::changes_owner(const struct stat& facts) const {
  return user.value_or(facts.st_uid) != facts.st_uid || group.value_or(facts.st_gid) != facts.st_gid;
}

Result<WantedAttributes> WantedAttributes::read(const std::string& owner, const std::string& mode) {
  const std::size_t colon = owner.find(':');
  const std::string user = owner.substr(0, colon),
                    group_name = colon == owner.npos ? "" : owner.substr(colon + 1);
  WantedAttributes wanted;
  if (owner.ends_with(':')) return fail(Errc::invalid_params, "--owner: expected USER, USER:GROUP or :GROUP");
  if (!user.empty()) wanted.user = id_of_name(user, &passwd::pw_uid, &::getpwnam_r);
  if (!user.empty() && !wanted.user) return fail(Errc::invalid_params, "--owner: there is no user " + user);
  if (!group_name.empty()) wanted.group = id_of_name(group_name, &::group::gr_gid, &::getgrnam_r);
  if (!group_name.empty() && !wanted.group)
    return fail(Errc::invalid_params, "--owner: there is no group " + group_name);
  if (!mode.empty()) wanted.mode = whole_number(mode, 8);
  if (!mode.empty() && wanted.mode.value_or(~0U) > 07777)
    return fail(Errc::invalid_params, "--mode: expected an octal number, such as 0640");
  return wanted;
}

/// As chown(1) does: the old owner must not leave a program that runs with the rights of the new one.
mode_t WantedAttributes::mode_for(const struct stat& facts) const {
  return mode.value_or(facts.st_mode & (changes_owner(facts) ? 01777 : 07777));
}

std::string WantedAttributes::changes_to(const struct stat& facts) const {
  std::vector<std::string> changes;
  const uid_t new_user = user.value_or(facts.st_uid);
  const gid_t new_group = group.value_or(facts.st_gid);
  if (new_user != facts.st_uid || new_group != facts.st_gid)
    changes.push_back(fmt::format("owner {}:{} -> {}:{}", facts.st_uid, facts.st_gid, new_user, new_group));
  if (S_ISREG(facts.st_mode) && mode_for(facts) != (facts.st_mode & 07777))
    changes.push_back(fmt::format("mode {:04o} -> {:04o}", facts.st_mode & 07777, mode_for(facts)));
  return fmt::format("{}", fmt::join(changes, ", "));
}

Result<void> change_attributes(int folder, const std::string& name, const WantedAttributes& wanted,
                               std::string_view shown) {
  const UniqueFd entry(::openat(folder, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts{};
  if (!entry || ::fstat(entry.get(), &facts) != 0) return file_failure(shown, "opening");
  if (wanted.changes_owner(facts) && ::fchownat(entry.get(), "", wanted.user.value_or(facts.st_uid),
                                                wanted.group.value_or(facts.st_gid), AT_EMPTY_PATH) != 0)
    return file_failure(shown, "setting the owner");
  if (S_ISREG(facts.st_mode) && ::chmod(path_of_descriptor(entry.get()).c_str(), wanted.mode_for(facts)) != 0)
    return file_failure(shown, "setting the mode");
  return {};
}

Result<void> inherit_attributes(int fd, int folder, const std::string& name, const WantedAttributes& wanted,
                                mode_t new_mode, std::string_view shown) {
  struct stat old{};
  const bool replaces =
      ::fstatat(folder, name.c_str(), &old, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(old.st_mode);
  // Another user's link must not choose who gets the file.
  if (S_ISLNK(old.st_mode) && !wanted.mode)
    new_mode &= inherit_through_link(fd, path_of_descriptor(folder) + '/' + name,
                                     !wanted.user && (old.st_uid == 0 || old.st_uid == ::geteuid()));
  if (replaces)
    if (auto kept = inherit_xattrs(fd, path_of_descriptor(folder) + '/' + name, shown); !kept) return kept;
  if ((replaces || wanted.user || wanted.group) &&
      ::fchown(fd, wanted.user.value_or(replaces ? old.st_uid : ~0U),
               wanted.group.value_or(replaces ? old.st_gid : ~0U)) != 0)
    return file_failure(shown, wanted.user || wanted.group ? "setting the owner" : "keeping its owner");
  if (::fchmod(fd, replaces ? wanted.mode_for(old) : wanted.mode.value_or(new_mode)) != 0)
    return file_failure(shown, "setting the mode");
  return {};
}

}  // namespace p2p
