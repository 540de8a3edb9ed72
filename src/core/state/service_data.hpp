// The folders that services keep their files in: nodes/<port>/data/<service>. They belong to the port, so a node that
// starts at another one finds them empty.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "state/state_dir.hpp"

namespace p2p {

/// The same node at another port, where a service has files and here has none.
struct DataAtOtherPort {
  std::uint16_t port = 0;
  std::string expected, used;  ///< paths of the service's folders
  bool has_same_id = true;     ///< false: coordinator-8001 and coordinator-9001, which may be neighbours
};

/// None when no service misses files.
[[nodiscard]] std::optional<DataAtOtherPort> find_data_at_other_port(const StateDir& state,
                                                                     std::string_view node_id,
                                                                     std::uint16_t port);

}  // namespace p2p
