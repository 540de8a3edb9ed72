// How the nodes of this machine were started last, in `network.json`, so that a later start needs no flags. One
// entry for each role.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct SavedStart {
  std::string address;
  std::uint16_t port = 0;
  std::string node_id;
  std::vector<std::string> coordinators;
  std::string advertise;
  std::vector<std::string> hubs{};  ///< not empty: it dials out, and the next two apply
  bool is_roaming = false;
  std::string site{};

  friend bool operator==(const SavedStart&, const SavedStart&) = default;
};

/// Nothing when no node of this role was started. unavailable when the file is damaged; it may be deleted.
[[nodiscard]] Result<std::optional<SavedStart>> read_saved_start(const StateDir& state,
                                                                 std::string_view role);

/// invalid_params for texts of more than 255 bytes and more than 64 coordinators.
[[nodiscard]] Result<void> write_saved_start(const StateDir& state, std::string_view role,
                                             const SavedStart& start);

}  // namespace p2p
