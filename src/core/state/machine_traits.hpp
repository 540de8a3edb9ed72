// MachineTraits: how a worker recognises that its state directory was copied to another machine, for example with a cloned
// disk. It stores the traits at each start and compares them at the next.
//
// This prevents accidents. It does not stop someone who has the node's key and wants to use it.
//
// Threads: any.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// The full host name of this machine; empty when it has none.
[[nodiscard]] std::string host_name();

/// An empty member is unknown, and is not compared.
struct MachineTraits {
  std::string hostname{}, address{};
  std::string machine_id{};  ///< /etc/machine-id
  std::string directory{};   ///< inode and creation time of the state directory, which a copy changes
  std::vector<std::string> hardware{};  ///< permanent MAC addresses of network cards, and the firmware's UUID

  friend bool operator==(const MachineTraits&, const MachineTraits&) = default;

  /// Those of this machine. `address`: at which others reach the node. `root`: where /etc and /sys are.
  [[nodiscard]] static MachineTraits detect(const StateDir& state, std::string address,
                                            const std::filesystem::path& root = "/");
  /// Why `now` is another machine: "other hardware"; empty when it is the same. A new address or host name alone is not a
  /// reason, and neither is a state directory that was restored in place.
  [[nodiscard]] std::string difference(const MachineTraits& now) const;
};

/// The traits at the last start of this node; nothing when there are none.
[[nodiscard]] Result<std::optional<MachineTraits>> read_machine_traits(const StateDir& state,
                                                                       std::string_view node_id);
[[nodiscard]] Result<void> write_machine_traits(const StateDir& state, std::string_view node_id,
                                                const MachineTraits& traits);

}  // namespace p2p
