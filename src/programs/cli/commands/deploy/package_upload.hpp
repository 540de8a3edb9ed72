// Packs a folder, uploads the package to a node, and resumes an interrupted upload. Shows the progress on a terminal.
#pragma once

#include "archive/package.hpp"
#include "cli/cli_context.hpp"
#include "cli/commands/deploy/package_sender.hpp"
#include "client/p2p_client.hpp"
#include "deploy/chunks/chunk_index.hpp"

namespace p2p {

struct LocalPackage : Package {
  ArchiveFile archive;
  std::vector<Chunk> chunks{};  ///< empty: it is uploaded whole
};

/// Keeps a small package in memory, and a large one in an unnamed file in $TMPDIR or /var/tmp. `file` is that of --file, or empty.
[[nodiscard]] Result<LocalPackage> pack_for_upload(CliContext& cli, const std::filesystem::path& folder,
                                                   const std::string& file);

/// Says so if the main file sets SERVICE_NAME to something else than `service`, since the code would then take the calls of
/// that other service. Empty for a program. The code is not run, so a computed name goes unnoticed.
[[nodiscard]] std::string declared_name_problem(const LocalPackage& package, const std::string& service);

/// Adds what the node must know for a dry run before the upload to the `body` of a deployment.
void describe_settings(const LocalPackage& package, Value& body);

/// For a program. Among many caches, these would go unnoticed in the list of what is left out.
[[nodiscard]] std::vector<std::string> missing_code_warnings(const std::filesystem::path& folder,
                                                             const Package& package);

[[nodiscard]] Result<void> upload_package(CliContext& cli, P2PClient& client, const LocalPackage& package);

}  // namespace p2p
