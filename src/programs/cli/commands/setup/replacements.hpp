// setup worker --ssh --replace: which host takes the place of which node.
//
// Only the command line and the cluster's records decide. A machine is never asked for its name, because it could then
// choose whose labels and secrets it gets.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "cli/commands/setup/ssh_hosts.hpp"

namespace p2p {

/// The row of the replaced node, by SshHost::text.
using Replacements = std::map<std::string, Value>;

/// A single host replaces a single node whatever its name. Otherwise each of `names` needs exactly one host that has the
/// node's name or host name or, failing that, its address. `nodes`: the rows of GET /cluster/nodes.
[[nodiscard]] Result<Replacements> match_replacements(const std::vector<std::string>& names,
                                                      const std::vector<SshHost>& hosts, const Array& nodes);

}  // namespace p2p
