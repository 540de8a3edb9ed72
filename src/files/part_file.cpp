#include "files/part_file.hpp"

#include <array>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>

#include "base/file_io.hpp"
#include "files/file_names.hpp"
#include "files/piece_reader.hpp"

namespace p2p {
namespace {

constexpr std::string_view part_prefix = ".p2p-part-";
/// The disk starts to write after so many bytes, so that the final fsync has little left to wait for.
constexpr std::uint64_t part_writeback_step = std::uint64_t{8} << 20;

std::string resumable_part_name(const std::string& name) {
  return std::string(part_prefix) + hex(as_text(sha256(name)).substr(0, 8));
}

UniqueFd open_part(int folder, const std::string& part, int flags) {
  return UniqueFd(::openat(folder, part.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC | flags, 0600));
}

/// In a shared folder such as /tmp, someone else may have put a file there. The name is checked after the lock, because
/// the copy that held the lock may have renamed the file.
UniqueFd open_locked_part(int folder, const std::string& part, int flags) {
  UniqueFd file = open_part(folder, part, flags);
  struct stat opened{};
  struct stat named{};
  const bool is_usable =
      file && ::flock(file.get(), LOCK_EX | LOCK_NB) == 0 && ::fstat(file.get(), &opened) == 0 &&
      ::fstatat(folder, part.c_str(), &named, AT_SYMLINK_NOFOLLOW) == 0 && opened.st_ino == named.st_ino &&
      S_ISREG(opened.st_mode) && opened.st_nlink == 1 &&
      ((flags & O_EXCL) != 0 || (opened.st_uid == ::geteuid() && (opened.st_mode & 077) == 0));
  return is_usable ? std::move(file) : UniqueFd();
}

}  // namespace

std::string unique_part_name() {
  std::array<char, 10> bytes{};
  (void)!::getrandom(bytes.data(), bytes.size(), 0);  // without it, O_EXCL reports the collision
  return std::string(part_prefix) + hex({bytes.data(), bytes.size()});
}

UniqueFd PartFile::find(int folder, const std::string& name) {
  return open_locked_part(folder, resumable_part_name(name), 0);
}

Result<PartFile> PartFile::open(int folder, const std::string& name, bool is_resumable, std::uint64_t offset,
                                std::string shown) {
  PartFile part;
  part.folder_.reset(::fcntl(folder, F_DUPFD_CLOEXEC, 0));
  if (!part.folder_) return file_failure(shown, "writing");
  if (is_resumable) {
    part.name_ = resumable_part_name(name);
    part.file_ = find(folder, name);
    if (!part.file_ && offset == 0) part.file_ = open_locked_part(folder, part.name_, O_CREAT | O_EXCL);
    part.is_resumable_ = static_cast<bool>(part.file_);
  }
  if (!part.file_ && offset > 0)
    return fail(Errc::conflict, shown_bytes(shown) + ": another copy to it has started; copy it again");
  if (!part.file_) {
    part.name_ = unique_part_name();
    part.file_ = open_part(folder, part.name_, O_CREAT | O_EXCL);
  }
  const auto at = static_cast<off_t>(offset);
  if (!part.file_ ||
      (part.is_resumable_ && (::ftruncate(part.fd(), at) != 0 || ::lseek(part.fd(), at, SEEK_SET) < 0)))
    return file_failure(shown, "writing");
  part.size_ = part.flushed_ = offset;
  part.shown_ = shown_bytes(shown);
  return part;
}

PartFile::~PartFile() {
  if (file_) (void)::unlinkat(folder_.get(), name_.c_str(), 0);
}

Result<void> PartFile::write(std::string_view bytes) {
  if (auto written = write_all(fd(), bytes, shown_); !written) return written;
  size_ += bytes.size();
  if (size_ - flushed_ < part_writeback_step) return {};
  const std::uint64_t begin = std::exchange(flushed_, size_);
  (void)::sync_file_range(fd(), static_cast<off_t>(begin), static_cast<off_t>(size_ - begin),
                          SYNC_FILE_RANGE_WRITE);
  return {};
}

}  // namespace p2p
