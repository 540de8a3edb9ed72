// ActingAs: while it lives, a process that root has started has another effective user and group, and no further groups.
// Files that it creates then belong to that user, and links that the user has planted lead only to what the user may reach.
//
// Threads:  one, since the user belongs to the whole process.
// Lifetime: they can be nested. If the kernel refuses a change, the process aborts rather than continue as root.
#pragma once

#include <cstdlib>
#include <optional>

#include <grp.h>
#include <unistd.h>

namespace p2p::launcher {

struct UserIds {
  uid_t uid = 0;
  gid_t gid = 0;
};

class ActingAs {
 public:
  /// Without a user, nothing changes.
  explicit ActingAs(std::optional<UserIds> user) : has_changed_(user.has_value()) {
    if (user) become(*user);
  }
  ActingAs(const ActingAs&) = delete;
  ActingAs& operator=(const ActingAs&) = delete;
  ~ActingAs() {
    if (has_changed_) become(before_);
  }

 private:
  static void become(UserIds user) {
    if (::seteuid(0) != 0 || (user.uid != 0 && ::setgroups(0, nullptr) != 0) || ::setegid(user.gid) != 0 ||
        ::seteuid(user.uid) != 0)
      std::abort();
  }

  const UserIds before_{::geteuid(), ::getegid()};
  const bool has_changed_;
};

}  // namespace p2p::launcher
