// local_login: the person behind a process of this machine: "alice", "root", or "alice via sudo" for one who logged in as
// alice and runs it as another user.
//
// Threads: any. Reads files; the first look-up of a user may ask the machine's directory service.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sys/types.h>

namespace p2p {

struct LocalProcessUser {
  uid_t uid = 0;  ///< as whom it runs, by the kernel
  pid_t pid = 0;  ///< 0: not known
  /// Who has logged in, as the process says. Only root is believed: others could take the name of somebody else.
  std::string_view claimed_login{};
};

[[nodiscard]] std::string local_login(const LocalProcessUser& process);

/// The user who has logged in, of whom the process has its rights; empty when the kernel does not know (in containers, and
/// for services). `pid` 0: this process.
[[nodiscard]] std::string login_of_process(pid_t pid);

}  // namespace p2p
