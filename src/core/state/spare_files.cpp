#include "state/spare_files.hpp"

#include <cerrno>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/transient_error.hpp"
#include "base/files/unique_fd.hpp"
#include "state/disk_space.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// As long as the names that take its place in the folder.
constexpr std::string_view spare_prefix = ".spare-file-for-the-records-of-administrators-on-a-full-disk-";
constexpr std::uint64_t least_spare_bytes = 8192, least_spares = 4;
constexpr std::uint64_t disk_for_all_spares = std::uint64_t{32} << 20;
constexpr std::uint64_t inodes_left_to_others = 64;

struct SpareFile {
  fs::path path;
  std::uint64_t size = 0, room = 0;
};

std::optional<SpareFile> spare_at(const fs::path& path) {
  struct stat facts{};
  if (::lstat(path.c_str(), &facts) != 0) return std::nullopt;
  return SpareFile{path, static_cast<std::uint64_t>(facts.st_size),
                   static_cast<std::uint64_t>(facts.st_blocks) * S_BLKSIZE};
}

/// Those that have been used come first.
std::vector<SpareFile> spares_in(const fs::path& folder) {
  std::vector<SpareFile> all;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (!at->path().filename().native().starts_with(spare_prefix)) continue;
    if (auto spare = spare_at(at->path())) all.push_back(*std::move(spare));
  }
  std::ranges::sort(all, std::greater(), &SpareFile::size);
  return all;
}

UniqueFd lock_spares(const fs::path& folder) {
  constexpr std::chrono::seconds timeout{2};
  UniqueFd lock(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  return lock && lock_file(lock.get(), timeout) ? std::move(lock) : UniqueFd();
}

bool delete_a_spare(const fs::path& folder, const fs::path& except) {
  for (const SpareFile& spare : spares_in(folder))
    // XFS frees the blocks of a deleted file only later.
    if (spare.path != except)
      return ::truncate(spare.path.c_str(), 0) == 0 && ::unlink(spare.path.c_str()) == 0;
  return false;
}

bool rename_among_spares(const fs::path& from, const fs::path& to) {
  constexpr int max_released = 4;
  for (int released = 0; ::rename(from.c_str(), to.c_str()) != 0; ++released) {
    if (errno != ENOSPC && errno != EDQUOT) return false;
    if (released == max_released || !delete_a_spare(from.parent_path(), from)) return false;
  }
  return true;
}

bool overwrite_spare(const SpareFile& spare, std::string text) {
  text.resize(std::max<std::size_t>(text.size(), spare.size), '\n');
  const UniqueFd file(::open(spare.path.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  return file && write_all(file.get(), text, spare.path.native()) &&
         sync_file(file.get(), spare.path.native());
}

/// An existing file is not rewritten, since a backup may still be reading the record that it was.
bool create_spare(const fs::path& path, std::uint64_t bytes) {
  const UniqueFd lock = lock_spares(path.parent_path());
  if (!lock) return false;
  if (const auto old = spare_at(path); old && old->size > 0) (void)::unlink(path.c_str());
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  return file && allocate_blocks(file.get(), 0, bytes) && allocated_bytes(file.get()) >= bytes;
}

/// ext4 puts each name into the block of the folder that its hash selects, and needs a new block when that one is full. A
/// folder never shrinks, so adding and removing names leaves room in all of its blocks.
void widen_folder(const fs::path& folder, std::uint64_t spares) {
  constexpr std::string_view padding_prefix = ".spare-name-that-makes-room-in-this-folder-for-a-full-disk-";
  constexpr std::uint64_t bytes_per_name = 72, least_room = 4, wanted_room = 6, max_padding = 60'000;
  struct statfs disk{};
  if (::statfs(folder.c_str(), &disk) != 0 || disk.f_type != EXT4_SUPER_MAGIC) return;
  std::vector<fs::path> padding;  // a crash may have left some
  std::uint64_t names = spares;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename();
    if (name.starts_with(padding_prefix))
      padding.push_back(at->path());
    else if (!name.starts_with(spare_prefix))
      ++names;
  }
  const auto is_below = [&](std::uint64_t room) {
    const auto facts = spare_at(folder);
    return facts && facts->size < std::min(room * names, max_padding) * bytes_per_name;
  };
  for (bool grows = is_below(least_room); grows && is_below(wanted_room);) {
    padding.push_back(folder / (std::string(padding_prefix) + std::to_string(padding.size())));
    grows = (padding.size() == 1 ? ::mknod(padding[0].c_str(), S_IFREG | 0600, 0)
                                 : ::link(padding[0].c_str(), padding.back().c_str())) == 0;
  }
  for (const fs::path& path : padding) (void)::unlink(path.c_str());
}

}  // namespace

void SpareFiles::refill(std::uint64_t count, std::uint64_t bytes) const {
  const DiskSpace disk = DiskSpace::of(folder_);
  count = std::max(least_spares, count * std::min(disk.total, disk_for_all_spares) / disk_for_all_spares);
  bytes = disk.scaled(bytes, least_spare_bytes);
  if (!disk.is_nearly_full()) widen_folder(folder_, count);
  for (std::uint64_t number = 0; number < count; ++number) {
    const fs::path path = folder_ / (std::string(spare_prefix) + std::to_string(number));
    if (const auto spare = spare_at(path); spare && spare->size == 0 && spare->room >= bytes) continue;
    const DiskSpace left = DiskSpace::of(folder_);
    if (left.is_nearly_full() || left.inodes < inodes_left_to_others || !create_spare(path, bytes)) return;
  }
}

bool SpareFiles::take(const fs::path& path, std::uint64_t bytes) const {
  const UniqueFd lock = lock_spares(folder_);
  if (!lock) return false;
  for (const SpareFile& spare : spares_in(folder_))
    if (spare.size == 0 && spare.room >= bytes) return rename_among_spares(spare.path, path);
  return false;
}

Result<void> SpareFiles::retry(Result<void> attempt, const fs::path& path, std::string_view text) const {
  if (attempt || !is_full_disk(attempt.error())) return attempt;
  const UniqueFd lock = lock_spares(folder_);
  if (!lock) return attempt;
  const std::vector<SpareFile> all = spares_in(folder_);
  const auto spare =
      std::ranges::find_if(all, [&](const SpareFile& each) { return each.room >= text.size(); });
  if (spare == all.end() || !overwrite_spare(*spare, std::string(text))) return attempt;
  if (::renameat2(AT_FDCWD, spare->path.c_str(), AT_FDCWD, path.c_str(), RENAME_EXCHANGE) != 0 &&
      !rename_among_spares(spare->path, path))
    return attempt;
  return sync_file(lock.get(), path.native());
}

}  // namespace p2p
