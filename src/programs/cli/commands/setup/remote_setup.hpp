// What `setup worker --ssh` runs on one machine, and how its output is read. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "net/child_process.hpp"

namespace p2p {

struct RemotePackage {
  std::string_view kind = "none";  ///< or "deb", "rpm", "tar.gz"
  std::string bytes{}, sha256{};

  /// invalid_params if it is none of these kinds.
  [[nodiscard]] static Result<RemotePackage> of(std::string bytes, const std::string& path);
};

/// invalid_params for text that ssh would take for an option, or that is no destination.
[[nodiscard]] Result<void> check_ssh_host(const std::string& host);

/// The words of the ssh command. Its standard input must be the join token, a line end, and the package's bytes.
/// `coordinators`: unless it is empty, the --coord of a machine that has no enabled worker of the cluster `cluster_id`.
/// `options`: those of `setup worker` on the machine.
[[nodiscard]] std::vector<std::string> ssh_setup_command(const std::string& host,
                                                         const RemotePackage& package,
                                                         const std::string& coordinators,
                                                         const std::string& cluster_id,
                                                         const std::vector<std::string>& options);

/// The id of the machine's node. An error has the cause in its message, and the last lines of output in the detail `output`.
[[nodiscard]] Result<std::string> read_remote_setup(const ChildResult& ssh);

}  // namespace p2p
