// The order in which services start and stop, derived from their dependencies. Pure functions.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// Service -> the services it depends on, on this node.
using Dependencies = std::map<std::string, std::vector<std::string>, std::less<>>;

/// `dependencies` with the suffix `@any` removed. `name@any` may be satisfied by any node, but only services
/// of this node are considered.
[[nodiscard]] std::vector<std::string> without_node_suffix(std::vector<std::string> dependencies);

/// The cycle that `service` is part of ("a > b > a"), or empty.
[[nodiscard]] std::string find_cycle(const Dependencies& all, std::string_view service);

/// The services in `running` that no other running one depends on: these may stop next.
[[nodiscard]] std::vector<std::string> next_to_stop(const Dependencies& all,
                                                    const std::vector<std::string>& running);

}  // namespace p2p
