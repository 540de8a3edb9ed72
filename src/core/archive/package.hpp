// A package: the folder of a service as a tar archive, named by the SHA-256 of its content. Equal folders have equal
// names: neither owners and times nor the order of the files count, only names, contents and modes (`package_mode`).
//
// To upload one: GET /packages/{hash} tells how many bytes the node has, PUT /packages/{hash}?offset=N&size=ALL sends
// the next piece and responds in the same way. docs/protocol/packages.md says how to send only what has changed.
//
// Threads: any; reads and writes the disk.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sys/stat.h>

#include "archive/archive_file.hpp"
#include "base/result.hpp"

namespace p2p {

constexpr std::size_t max_package_bytes = std::size_t{1} << 30;  ///< of the archive, and of its files
constexpr std::size_t max_package_files = 100'000;               ///< folders and links included
/// Bytes of all paths and targets of links, which are kept in memory.
constexpr std::size_t max_package_names = std::size_t{40} << 20;
/// The limits before protocol level 13. A package that exceeds one of them is called large.
constexpr std::size_t small_package_bytes = std::size_t{64} << 20, small_package_files = 10'000;
constexpr std::size_t max_package_depth = 64;   ///< parts of a path; walking a folder takes memory for each
constexpr std::size_t max_package_path = 2048;  ///< bytes; the rest of PATH_MAX is for the services folder
constexpr std::size_t package_piece = 1024 * 1024;  ///< bytes that one request carries

struct Package {
  std::string hash;                          ///< 64 hexadecimal digits
  std::size_t size = 0;                      ///< of the archive: tar, not compressed
  std::vector<std::string> private_paths{};  ///< files and folders that other users may not read
  std::size_t file_count = 0;                ///< files and links
  std::vector<std::string> left_out{};  ///< sorted; a folder ends with '/' and stands for all that is in it
  std::vector<std::string> changed_paths{};  ///< files that were written while they were read
};

/// A file, folder or symbolic link of a package.
struct PackageEntry {
  std::string path{};  ///< empty: the service's folder itself
  mode_t type = S_IFDIR;
  mode_t mode = 0755;
  std::size_t size = 0;
  std::string content{};  ///< the SHA-256 of a file, or the target of a link
  bool operator==(const PackageEntry&) const = default;
};

/// The permissions that a file with this `st_mode` has in a package. What other users may not read keeps its mode, except
/// that the group may not write and the owner may always read. Everything else gets 0644 or 0755, whatever the umask was.
[[nodiscard]] mode_t package_mode(mode_t mode) noexcept;
/// Of Python or conda. It works only where it was created, so no package contains one.
[[nodiscard]] bool is_virtual_environment(const std::filesystem::path& folder);
/// Why a path is too deep or too long for a package; empty when it is not.
[[nodiscard]] std::string path_problem(std::string_view path);

/// In the folder of a deployed service: the package it came from. No package contains it.
constexpr std::string_view deployed_mark = ".deployed";

/// Receives an archive piece by piece. `expected` is the same in each call, and slightly less than the archive's size.
using PackageSink = std::function<Result<void>(std::string_view piece, std::size_t expected)>;

/// Packs the folder of a service. Left out are `__pycache__`, `.git`, logs, virtual environments, files of editors, and
/// what `.deployignore` names (ignore_rules.hpp). Errors name the file: a symbolic link that leads out of the folder or
/// nowhere, a file that cannot be read, or too much of them.
/// Without a `sink`, the archive is only hashed. `entries` receives what `list_package` would return. With
/// both, the package has no `hash`, since the entries identify it.
[[nodiscard]] Result<Package> pack_folder(const std::filesystem::path& folder, const PackageSink& sink = {},
                                          std::vector<PackageEntry>* entries = nullptr);

/// The entries that `pack_folder` would return, without making the archive. A file that `known` lists, which is sorted by path,
/// is not read: the caller vouches for its content.
[[nodiscard]] Result<std::vector<PackageEntry>> list_folder_entries(const std::filesystem::path& folder,
                                                                    std::span<const PackageEntry> known = {});

/// The entries of an archive, sorted by path. The archive may come from anywhere: names that lead out of the folder,
/// devices, hard links and anything beyond the limits are refused with invalid_params.
[[nodiscard]] Result<std::vector<PackageEntry>> list_package(const ArchiveFile& archive);

/// Whether the archive exceeds the limits of a small package. Errors as for `list_package`.
[[nodiscard]] Result<bool> is_large_package(const ArchiveFile& archive);

/// The content of one file of an archive, following symbolic links. not_found, or too_large beyond `max_bytes`.
[[nodiscard]] Result<std::string> read_package_file(const ArchiveFile& archive, const std::string& path,
                                                    std::size_t max_bytes);

/// Unpacks an archive into an empty folder, outside of which nothing is written. It writes nothing when `list_package`
/// refuses the archive, and also refuses links that lead out.
[[nodiscard]] Result<void> unpack_package(const ArchiveFile& archive, const std::filesystem::path& folder);

/// Files of a folder that is about to be deleted, and that nobody has open for writing.
struct EarlierFiles {
  std::filesystem::path folder{};
  std::vector<PackageEntry> entries{};  ///< as they are on the disk, sorted by path
};

/// As `unpack_package`, but a file that equals one of `earlier` becomes a hard link to it. Returns the other files, which
/// it has written.
[[nodiscard]] Result<std::vector<std::string>> unpack_changes(const ArchiveFile& archive,
                                                              const std::filesystem::path& folder,
                                                              const EarlierFiles& earlier);

/// Whether `text` can be the hash of a package.
[[nodiscard]] bool is_package_hash(std::string_view text) noexcept;
/// As people see it: "7f3a91c".
[[nodiscard]] inline std::string_view short_hash(std::string_view hash) noexcept { return hash.substr(0, 7); }

}  // namespace p2p
