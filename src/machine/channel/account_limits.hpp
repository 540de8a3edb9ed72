// The resource limits of an account, as pam_limits reads them from limits.conf(5). Threads: one.
//
// They apply to commands and not to their task, which must still report and cancel a command that has reached them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/resource.h>
#include <sys/types.h>

namespace p2p {

struct LimitedAccount {
  std::string name;
  uid_t uid = 0;
  gid_t gid = 0;
  std::vector<gid_t> groups{};   ///< including `gid`
  bool needs_own_lines = false;  ///< lines for `*` and for groups do not apply
};

struct ConfiguredLimits {
  std::map<int, rlim_t> soft, hard;  ///< by RLIMIT_*, in the kernel's units
  std::optional<int> priority;
};

/// A line for the account overrides one for a group, which overrides one for `*`. Among equals, the last one counts.
/// Invalid lines are ignored, as in a login.
[[nodiscard]] ConfiguredLimits parse_limits(std::string_view text, const LimitedAccount& account);

using ResourceLimits = std::map<int, rlimit>;

/// Reads the machine's files, and does what needs root: it raises the limits of this process where the account's are
/// higher, and sets its priority. The process must already have the account's groups.
[[nodiscard]] ResourceLimits reserve_limits(const std::string& name, uid_t uid, gid_t gid);

/// For SpawnSpec::prepare.
[[nodiscard]] bool apply_limits(const ResourceLimits& limits);

}  // namespace p2p
