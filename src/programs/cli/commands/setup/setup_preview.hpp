// setup --dry-run: the changes to this machine's program and units. enrol.hpp has those to its settings and membership.
#pragma once

#include <string>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/setup/packaged_node.hpp"
#include "model/differences.hpp"

namespace p2p {

/// For a program that runs from an archive which `setup` would install.
void preview_archive(Differences& differences);

/// A unit that would be enabled and started, or restarted.
void preview_unit(const PackagedUnit& unit, bool restarts, Differences& differences);
/// The same for a socket, unless root has masked it.
void preview_socket(const std::string& name, Differences& differences);

/// All changes of `setup worker` with these options, on a machine where the package has just been installed.
void preview_new_worker(const Invocation& args, const std::string& node_id, Differences& differences);

}  // namespace p2p
