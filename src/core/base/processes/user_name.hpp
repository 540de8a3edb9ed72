// What the system has on record for its users: names, for messages and the commands in them, and home folders.
//
// Threads: any. They read the system's list of users, which may be on a server, so keep them off the loops.
#pragma once

#include <string>

#include <sys/types.h>

namespace p2p {

/// For a command: "alice", or "1000" when the uid has no name, as is usual in containers.
[[nodiscard]] std::string name_of_uid(uid_t uid);
/// For a sentence: "alice" or "uid 1000".
[[nodiscard]] std::string user_in_words(uid_t uid);
/// The home folder of the user who runs this process; empty without one. The variable HOME, if set, has priority.
[[nodiscard]] std::string home_of_user();

}  // namespace p2p
