// The risks of backups and restores. All of them are accepted as data:SERVICE.
//
// Threads: the main loop for those that take the node; otherwise any.
#pragma once

#include <optional>
#include <string>

#include "archive/folder_tar_manifest.hpp"
#include "data_archive/data_archive_context.hpp"
#include "model/risk.hpp"

namespace p2p {

/// Of restoring an archive with this manifest.
[[nodiscard]] Risks archive_risks(const std::string& service, const std::optional<TarManifest>& manifest);

/// Those that are known without an archive. A backup's apply unless it is written to a new file, which only its client knows.
[[nodiscard]] Risks transfer_risks(const DataArchiveContext& node, bool is_restore,
                                   const std::string& service, const std::string& machine);

/// Whether the machine runs a release that knows no manifests and no risks.
[[nodiscard]] bool lacks_manifests(const DataArchiveContext& node, const std::string& machine);

}  // namespace p2p
