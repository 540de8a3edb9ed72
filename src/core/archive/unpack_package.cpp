// Unpacks an archive that may come from anywhere, once its listing has checked it. Links are made last, and where they lead is
// then looked up as the kernel sees it.
#include <algorithm>
#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/folder_cursor.hpp"
#include "archive/package.hpp"
#include "archive/package_listing.hpp"
#include "archive/package_reader.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

struct TargetFolder {
  /// Reads errno.
  [[nodiscard]] std::unexpected<Error> failure(const PackageEntry& entry, std::string_view what) const {
    const int error = errno;
    const std::string file = path / entry.path;
    errno = error;
    return system_failure(file, what);
  }

  fs::path path;
  FolderCursor cursor{path};
};

/// Modes are set explicitly: a node loads no files that others can write, and the umask may take too much.
Result<void> unpack_folders(const std::vector<PackageEntry>& entries, TargetFolder& folder) {
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFDIR) continue;
    const auto [parent, name] = folder.cursor.find(entry.path);
    if (!entry.path.empty() && ::mkdirat(parent, name, S_IRWXU) != 0) return folder.failure(entry, "mkdir");
    if (::fchmodat(parent, name, entry.mode, 0) != 0) return folder.failure(entry, "chmod");
  }
  return {};
}

/// Gives an equal file of the earlier folder a second name. False if it is not exactly what unpacking would make, or the
/// file system has no hard links.
bool link_equal_file(const PackageEntry& entry, std::span<const PackageEntry> earlier, FolderCursor& from,
                     FolderCursor& to) {
  const auto found = std::ranges::lower_bound(earlier, entry.path, {}, &PackageEntry::path);
  if (found == earlier.end() || *found != entry) return false;
  const FolderCursor::Place source = from.find(entry.path), target = to.find(entry.path);
  struct stat facts{};
  return ::fstatat(source.parent, source.name, &facts, AT_SYMLINK_NOFOLLOW) == 0 &&
         facts.st_mode == (S_IFREG | entry.mode) && facts.st_uid == ::geteuid() && facts.st_nlink == 1 &&
         std::cmp_equal(facts.st_size, entry.size) &&
         ::linkat(source.parent, source.name, target.parent, target.name, 0) == 0;
}

Result<void> write_entry(PackageReader& reader, const PackageEntry& entry, TargetFolder& folder) {
  if (auto found = reader.advance_to(entry); !found) return found;
  const auto [parent, name] = folder.cursor.find(entry.path);
  const UniqueFd file(::openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return folder.failure(entry, "open");
  const std::string path = folder.path.native() + '/' + entry.path;
  const auto write = [&](std::string_view piece) { return write_all(file.get(), piece, path); };
  if (auto written = reader.each_piece(write); !written) return written;
  if (::fchmod(file.get(), entry.mode) != 0) return folder.failure(entry, "chmod");
  return {};
}

/// Returns the files that it has written. The parts of the archive that hold the others are not read.
Result<std::vector<std::string>> unpack_files(const ArchiveFile& archive, const PackageListing& listing,
                                              TargetFolder& folder, const EarlierFiles& earlier) {
  FolderCursor earlier_folder(earlier.folder);
  std::vector<std::string> written;
  std::optional<PackageReader> reader;
  for (const PackageListing::File& file : listing.files) {
    const PackageEntry& entry = listing.entries[file.entry];
    if (link_equal_file(entry, earlier.entries, earlier_folder, folder.cursor)) {
      reader.reset();
      continue;
    }
    if (!reader) reader.emplace(archive, file.position);
    if (auto done = write_entry(*reader, entry, folder); !done) return fail(done.error());
    written.push_back(entry.path);
  }
  return written;
}

Result<void> unpack_links(const std::vector<PackageEntry>& entries, const fs::path& folder) {
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFLNK) continue;
    const fs::path path = folder / entry.path;
    if (::symlink(entry.content.c_str(), path.c_str()) != 0) return system_failure(path.native(), "symlink");
  }
  std::error_code error;
  const fs::path root = fs::canonical(folder, error);
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFLNK) continue;
    const std::string inside = fs::canonical(folder / entry.path, error).lexically_relative(root).native();
    if (error || inside == ".." || inside.starts_with("../"))
      return bad_package(entry.path,
                         "is a symbolic link to " + entry.content + ", which is not in the service's folder");
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> unpack_changes(const ArchiveFile& archive, const fs::path& folder,
                                                const EarlierFiles& earlier) {
  const auto listed =
      listing_of(archive, earlier.entries.empty() ? FileHashes::omitted : FileHashes::included);
  if (!listed) return fail(listed.error());
  const PackageListing& listing = **listed;
  if (listing.unpacked_bytes > small_package_bytes)
    if (auto room = check_room_for_package(folder, listing.unpacked_bytes); !room) return fail(room.error());
  TargetFolder open{folder};
  if (!open.cursor.is_open()) return system_failure(folder.native(), "open");
  if (auto made = unpack_folders(listing.entries, open); !made) return fail(made.error());
  Result<std::vector<std::string>> written = unpack_files(archive, listing, open, earlier);
  if (!written) return written;
  if (auto made = unpack_links(listing.entries, folder); !made) return fail(made.error());
  return written;
}

Result<void> unpack_package(const ArchiveFile& archive, const fs::path& folder) {
  if (auto written = unpack_changes(archive, folder, {}); !written) return fail(written.error());
  return {};
}

}  // namespace p2p
