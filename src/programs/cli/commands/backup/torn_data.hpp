// Finds the services whose data a backup has copied while they were changing it. Such a copy is *torn*: its files are from
// different moments, which a database does not survive as it survives a crash.
//
// A copy is whole if nothing in the folder has changed meanwhile, or only the content of one file, which was read in one piece.
// Services are named FOLDER@PORT here.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cli/commands/backup/contents.hpp"
#include "cli/commands/backup/snapshot.hpp"
#include "launcher/launch_request.hpp"
#include "model/risk.hpp"

namespace p2p::backup {

/// The time that a file would get as its ctime now.
[[nodiscard]] std::int64_t file_time_ns();

/// A write through a memory mapping changes a file's times only if its page has been saved since the previous write. So this
/// saves all pages of the folder's file system.
void expose_mapped_writes(const std::filesystem::path& folder);

/// Call it after the data was copied, with the `file_time_ns` from before.
[[nodiscard]] bool is_account_torn(const launcher::Request& service, std::int64_t since);
/// The same for the services under the node's account that have `copied` files. `torn_files` have changed while they were read.
[[nodiscard]] std::set<std::string> torn_in_state(const Snapshot& snapshot,
                                                  std::span<const SnapshotFile> copied,
                                                  const std::vector<std::string>& torn_files);

/// nodes/PORT/data/NAME for a file in or below it, and otherwise empty.
[[nodiscard]] std::filesystem::path data_folder_of_file(const std::string& name);

/// The names of the services in `torn` for which `data` is not accepted.
[[nodiscard]] std::set<std::string> unaccepted_services(const std::set<std::string>& torn,
                                                        const Acceptance& accepted);

/// Disables those services in a state that is being restored, so that none starts on its torn data. An account that is restored
/// although the backup has only a part of it becomes torn here.
[[nodiscard]] Result<void> disable_torn(const std::filesystem::path& folder, Contents& contents,
                                        const Acceptance& accepted);

}  // namespace p2p::backup
