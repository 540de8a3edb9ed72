// Uploads the chunks of a package that the node lacks (docs/protocol/packages.md), and says how much it could reuse.
#pragma once

#include "cli/commands/deploy/package_upload.hpp"

namespace p2p {

/// False, and nothing is sent, if the node is too old for chunks.
[[nodiscard]] Result<bool> upload_chunks(CliContext& cli, PackageSender& sender, const LocalPackage& package);

}  // namespace p2p
