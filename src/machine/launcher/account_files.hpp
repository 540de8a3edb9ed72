// The entries in the data folder of a service with its own account, for a backup of the machine. No symbolic link is followed,
// not even one that the service creates meanwhile.
//
// Root reads the folder itself. The node's user sends the line `read PORT SERVICE` to the launcher, which reads it as the account,
// and passes each file on as a descriptor. That user gains nothing by this, since it decides which code runs under the account.
//
// Threads: one. The calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <sys/stat.h>

#include "base/files/unique_fd.hpp"
#include "launcher/acting_as.hpp"
#include "launcher/launch_request.hpp"

namespace p2p::launcher {

inline constexpr std::string_view read_prefix = "read ";
/// With the service's folder in front, a path still fits into a backup.
inline constexpr std::size_t max_account_path = 920;

struct AccountFile {
  enum class Kind : std::uint8_t { folder, file, link, special, unreadable, end };

  Kind kind = Kind::unreadable;
  std::string path{};  ///< empty: the data folder itself
  std::string text{};  ///< the target of a link, or why it is unreadable
  unsigned mode = 0;
  std::int64_t modified = 0;  ///< seconds since 1970
  UserIds owner{};
  std::int64_t changed_ns = 0;  ///< its ctime
  UniqueFd file{};
};

[[nodiscard]] inline std::int64_t changed_ns(const struct stat& facts) {
  return facts.st_ctim.tv_sec * std::int64_t{1'000'000'000} + facts.st_ctim.tv_nsec;
}

/// Returns false to stop. Each folder comes before its entries. It never gets `end`.
using TakeAccountFile = std::function<bool(const AccountFile&)>;

/// For root and the node's user. A data folder that does not exist is empty. Every failure arrives as `unreadable`.
void read_account_files(const Request& service, const TakeAccountFile& take);

/// The launcher's side of `read`. Without an account, the folder is read only if it does not exist.
void send_account_files(int connection, const Request& service, std::optional<UserIds> account);

/// The service of a folder NAME@PORT, as a request for `data`.
[[nodiscard]] Outcome<Request> parse_folder_name(std::string_view name);
/// The service of a line that starts with `read_prefix`, likewise.
[[nodiscard]] Outcome<Request> parse_read_request(std::string_view line);

}  // namespace p2p::launcher
