// What `setup worker --ssh` runs on one machine, and how its output is read. No I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {

struct RemotePackage {
  std::string_view kind = "none";  ///< or "deb", "rpm", "tar.gz"
  std::string bytes{}, sha256{};

  /// invalid_params if it is none of these kinds.
  [[nodiscard]] static Result<RemotePackage> of(std::string bytes, const std::string& path);
};

struct RemoteOrder {
  std::vector<std::string> options{};  ///< of `setup worker` on the machine
  std::string cluster_id{};
  std::string
      coordinators{};  ///< unless empty, the --coord of a machine that has no enabled worker of that cluster
  std::string replaces{};  ///< unless empty, the machine's name; a member with another name is refused
  bool is_dry_run = false;
};

/// The line for the login shell. Its standard input must be the join token, a line end and, unless it is a dry run, the
/// package's bytes. It changes nothing before it has read the token.
[[nodiscard]] std::string remote_setup_line(const RemotePackage& package, const RemoteOrder& order);

/// The JSON output of `setup worker` on the machine, which has a `node_id`. In a dry run, a machine without the program
/// reports only its `hostname`. An error has the cause in its message, and the last lines of output in the detail `output`.
[[nodiscard]] Result<Value> read_remote_setup(const ChildResult& ssh, const RemoteOrder& order);

/// What to do when the name `id` belongs to another machine.
[[nodiscard]] std::string replace_advice(const std::string& id);

}  // namespace p2p
