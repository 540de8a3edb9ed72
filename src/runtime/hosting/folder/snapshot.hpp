// Snapshot: the files of a service in memory, each read once. The same bytes are checked, hashed, compiled
// and loaded, so a file that is replaced meanwhile has no effect.
//
// Threads: any; made on the pool.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "hosting/folder/folder_listing.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

class Snapshot {
 public:
  static constexpr std::size_t source_limit = 4 * 1024 * 1024;  ///< bytes of one source file
  static constexpr std::size_t total_limit =
      64 * 1024 * 1024;  ///< bytes of all files together, and of a library

  Snapshot() noexcept {}  // NOLINT(modernize-use-equals-default): a default argument below needs it now

  struct File {
    std::string path;  ///< relative to the services folder: "my_service/main.cpp"
    std::string bytes;
  };

  /// All files of the listed folder, and the headers directly in the folders of other services, which this
  /// one may include (`#include <system/api.hpp>`). Headers with unsafe permissions are left out. Files that
  /// `files_so_far` already has are not read again.
  [[nodiscard]] static HostingResult<Snapshot> of_sources(const std::string& services_folder,
                                                          const FolderListing& listing,
                                                          Snapshot files_so_far = {});
  /// One file of the folder, for example a library, up to `limit` bytes.
  [[nodiscard]] static HostingResult<Snapshot> of_file(const std::string& services_folder,
                                                       const FolderListing& listing, const std::string& file,
                                                       Snapshot files_so_far = {},
                                                       std::size_t limit = total_limit);

  /// Whether one of the files was open for writing, so that it may be incomplete.
  [[nodiscard]] bool is_being_written() const noexcept { return being_written_; }
  [[nodiscard]] const std::vector<File>& files() const noexcept { return files_; }
  [[nodiscard]] const File* find(std::string_view path) const;

  /// Writes the files below `folder`, with the same relative paths.
  [[nodiscard]] HostingResult<void> write_to(const std::string& folder) const;

 private:
  HostingResult<void> read(const UniqueFd& services, const std::string& shown, const std::string& path,
                           std::size_t limit);
  void read_shared_headers(const UniqueFd& services, const std::string& shown, const std::string& own_folder);

  std::vector<File> files_;
  std::size_t size_ = 0;
  bool being_written_ = false;
};

/// Creates a file that only this user can read.
[[nodiscard]] HostingResult<void> write_private(const std::string& path, std::string_view bytes);

}  // namespace p2p
