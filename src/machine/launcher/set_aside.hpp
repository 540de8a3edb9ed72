// Sets aside the files that a service has written into a working folder that is being discarded, and records that for its node.
// The launcher does this for units, and the node for the services that share its account (decision 0097).
//
//   PLACE/NUMBER/files     a *set*: the files of one working folder. Only the service's account can enter it.
//   PLACE/NUMBER/report    three lines for the node: the set's size, its files, and what the bound has dropped
//
// Each service has a PLACE of its own, in one of the three folders below.
//
// Threads: any, also in several processes, unless `owner` is given. The calls block.
// Limits:  a place has at most `max_sets` sets. Together they take at most `max_set_aside_bytes`, and a tenth of their disk.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "launcher/acting_as.hpp"
#include "launcher/launch_request.hpp"

namespace p2p::launcher {

inline constexpr const char* set_aside_root = "/var/lib/p2p_admin-set-aside";  ///< has NAME@PORT
inline constexpr const char* set_aside_in_state = "set-aside";                 ///< has NAME
inline constexpr const char* set_aside_in_services = ".deploy/set-aside";      ///< has NAME

inline constexpr std::size_t max_sets = 10;
inline constexpr std::uint64_t max_set_aside_bytes = std::uint64_t{4} << 30;

struct FileSet {
  std::uint64_t number = 0;
  std::filesystem::path files{};
  std::int64_t time = 0;  ///< nanoseconds since 1970
  std::uint64_t bytes = 0;
  std::string names{}, dropped{};  ///< either may be empty
};

struct SetAsideOptions {
  /// For root: the account as which it works inside the folder. The group of the place's parent may then read the report.
  std::optional<UserIds> owner{};
  /// Optional. It runs only if there are files to set aside, so that other folders are deleted even on a full disk.
  Outcome<void> (*create_parent)() = nullptr;
  std::uint64_t max_bytes = max_set_aside_bytes;
};

/// Moves the written files of `working` (written_files.hpp) into a new set, if it has any. After success the caller deletes what
/// remains. After an error it leaves the folder, and tries again later.
[[nodiscard]] Outcome<void> set_aside(const std::filesystem::path& working,
                                      const std::filesystem::path& place,
                                      const SetAsideOptions& options = {});

/// Adds a set for a folder that the caller keeps elsewhere, and bounds itself. The set ends when that folder is gone.
[[nodiscard]] Outcome<void> link_set(const std::filesystem::path& place, const FileSet& set);

/// The oldest first.
[[nodiscard]] std::vector<FileSet> list_sets(const std::filesystem::path& place);

}  // namespace p2p::launcher
