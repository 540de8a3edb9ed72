// The secrets that systemd passes to a node as files in $CREDENTIALS_DIRECTORY.
#pragma once

#include <string>
#include <string_view>

#include "cli/settings/environment.hpp"

namespace p2p {

/// The path of the credential `name`, or else of `p2p_admin.NAME`, under which packaging/p2p-admin@.service loads the
/// encrypted form. Empty when there is none.
[[nodiscard]] std::string find_credential(const Environment& environment, std::string_view name);

}  // namespace p2p
