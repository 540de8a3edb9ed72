// The owner, mode and extended attributes of what a copy writes. Threads: any.
#pragma once

#include <optional>
#include <string>

#include <sys/stat.h>

#include "base/result.hpp"

namespace p2p {

inline constexpr const char* acl_xattr = "system.posix_acl_access";
inline constexpr const char* capability_xattr = "security.capability";
[[nodiscard]] bool has_xattr(const std::string& path, const char* name);
/// The permissions that a new file in the folder may have: those of its default ACL, or else what `umask` leaves.
[[nodiscard]] mode_t allowed_new_mode(int folder, mode_t umask);

/// What --owner and --mode ask for.
struct WantedAttributes {
  std::optional<uid_t> user{};
  std::optional<gid_t> group{};
  std::optional<mode_t> mode{};  ///< of files only

  /// `owner`: USER, USER:GROUP or :GROUP, as names or numbers on this machine. `mode`: octal. Either may be empty.
  [[nodiscard]] static Result<WantedAttributes> read(const std::string& owner, const std::string& mode);
  [[nodiscard]] bool changes_owner(const struct stat& facts) const;
  /// The mode that an existing file gets.
  [[nodiscard]] mode_t mode_for(const struct stat& facts) const;
  /// What they would change: "owner 0:0 -> 0:33, mode 0644 -> 0640". Empty: nothing.
  [[nodiscard]] std::string changes_to(const struct stat& facts) const;
};

/// Gives an existing file, folder or link the wanted attributes. It never follows a link.
[[nodiscard]] Result<void> change_attributes(int folder, const std::string& name,
                                             const WantedAttributes& wanted, std::string_view shown);

/// Gives the new file `fd` the wanted attributes, and otherwise those of the file `name` that it will replace, with its
/// ACL and security label. If there is no such file, it gets `new_mode`. In place of a link, it gets no
/// permission that the file behind the link lacks.
[[nodiscard]] Result<void> inherit_attributes(int fd, int folder, const std::string& name,
                                              const WantedAttributes& wanted, mode_t new_mode,
                                              std::string_view shown);

}  // namespace p2p
