// restore_state: replaces the content of a state directory with that of an archive.
//
// The archive is unpacked and checked in a folder inside the state directory, which may be a mount point. Only then the
// old entries move to replaced/TIME/state and the new ones take their place, and the data of accounts follows. If
// the process dies between those renames, no node starts until the restore is repeated.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "cli/commands/backup/contents.hpp"
#include "model/risk.hpp"

namespace p2p::backup {

struct Restored {
  Contents contents;
  std::string cluster_id;
  bool is_networked = false, has_ca_key = false;
  std::filesystem::path replaced;  ///< where the earlier state is kept; empty: there was none
  std::vector<std::string> stopped_services, replaced_data;  ///< as in AccountRestore
  std::vector<std::string> warnings;
};

/// `archive` may be a pipe. conflict while a node of the directory runs; invalid_params for an archive that cannot be
/// used. After these errors nothing has changed. `with_accounts`: also replace the data of services with their own accounts.
/// A service with torn data is disabled, unless that risk is `accepted`.
[[nodiscard]] Result<Restored> restore_state(int archive, const std::filesystem::path& folder, WallTime now,
                                             bool with_accounts, const Acceptance& accepted);

}  // namespace p2p::backup
