// Tells the files that a service has created or changed in its working folder from those that were unpacked there.
//
//   const std::int64_t began = begin_unpacking(folder);
//   ...
//   end_unpacking(folder, began);
//
// This stamps the folder with the period in which its shipped files were written, so a start lists and hashes nothing. The stamp
// is a symbolic link beside the folder. Unlike a file's content, that is in the journal before anything the service has synced.
//
// Threads: any. The calls block.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include <sys/stat.h>

namespace p2p::launcher {

/// Until `end_unpacking`, none of the folder's files count as written. The folder's parent must exist.
std::int64_t begin_unpacking(const std::filesystem::path& folder);
void end_unpacking(const std::filesystem::path& folder, std::int64_t began);

[[nodiscard]] inline std::int64_t nanoseconds_of(const timespec& time) {
  constexpr std::int64_t per_second = 1'000'000'000, most = (INT64_MAX / per_second) - 1;
  if (time.tv_sec > most || time.tv_sec < -most) return -1;  // a service can set any time
  return (time.tv_sec * per_second) + time.tv_nsec;
}

struct WrittenFile {
  std::string path;  ///< relative to the working folder
  std::uint64_t bytes_on_disk = 0, size = 0;
};

struct WrittenFiles {
  std::vector<WrittenFile> files;
  std::uint64_t unlisted = 0;  ///< beyond the million that are listed
};

using IsWritten = std::function<bool(const std::string& path, const struct stat& facts)>;

/// The files and links that `is_written` accepts. Caches and pid files never count.
[[nodiscard]] WrittenFiles find_written_files(const std::filesystem::path& folder,
                                              const IsWritten& is_written);
/// Goes by the stamp, and deletes everything that it does not list. Only its owner can enter the folder afterwards.
[[nodiscard]] WrittenFiles keep_only_written_files(const std::filesystem::path& folder);

/// "db.sqlite3, uploads/a.png and 12 more", in printable ASCII. Large files near the top come first.
[[nodiscard]] std::string names_of_files(WrittenFiles written);

}  // namespace p2p::launcher
