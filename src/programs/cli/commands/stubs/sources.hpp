// Reads the methods of services from a cluster or from their folders. A wanted service that cannot be read is an error.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/commands/stubs/interface.hpp"
#include "client/p2p_client.hpp"

namespace p2p::stubs {

/// What the user has asked for, and what was found so far. The first source of a service counts.
struct Collection {
  std::set<std::string> named;  ///< empty: all
  std::set<std::string> excluded;
  Services services{};
  std::vector<std::string> warnings{};

  [[nodiscard]] bool wants(const std::string& name) const {
    return (named.empty() || named.contains(name)) && !excluded.contains(name);
  }
  [[nodiscard]] bool lacks(const std::string& name) const { return wants(name) && !services.contains(name); }
};

/// Each path is a service's folder, or a folder of those. Loads the services as lint does, which runs their code.
[[nodiscard]] Result<void> collect_folders(const std::vector<std::string>& paths, Collection& collection);
/// The service `system` of this program.
[[nodiscard]] Result<void> collect_builtin(Collection& collection);
/// Only public methods: nodes do not describe the others.
[[nodiscard]] Result<void> collect_cluster(P2PClient& client, Collection& collection);

}  // namespace p2p::stubs
