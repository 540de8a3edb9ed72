// The command line by which an upgrade runs on a machine (packaging/upgrade). The job is saved as this command too, so that a
// coordinator that returns to release 1.2.0 still finds it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "feature/job_spec.hpp"

namespace p2p {

[[nodiscard]] std::string command_of_upgrade(const UpgradeJob& upgrade);
/// None unless `command_of_upgrade` gives exactly this line.
[[nodiscard]] std::optional<UpgradeJob> upgrade_in(std::string_view command);
[[nodiscard]] bool is_sha256_text(std::string_view text);

}  // namespace p2p
