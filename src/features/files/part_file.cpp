#include "files/part_file.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/random.h>

#include "base/files/file_io.hpp"
#include "files/file_names.hpp"
#include "files/piece_reader.hpp"

namespace p2p {
namespace {

constexpr std::string_view part_prefix = ".p2p-part-";
/// So many bytes at the beginning of a file go through the page cache, where whoever uses the file next finds them.
constexpr std::uint64_t cached_part_bytes = std::uint64_t{16} << 20;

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

/// If it is not, `file` holds the lock until it is closed.
bool is_part_locked(const UniqueFd& file) {
  return ::flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

}  // namespace

std::string unique_part_name() {
  std::array<char, 10> bytes{};
  (void)!::getrandom(bytes.data(), bytes.size(), 0);  // without it, O_EXCL reports the collision
  return std::string(part_prefix) + hex({bytes.data(), bytes.size()});
}

Result<void> append_with_holes(int fd, std::string_view bytes, std::string_view shown) {
  static constexpr std::array<char, 4096> zeros{};
  const auto is_hole_at = [&](std::size_t at) {
    return std::string_view(zeros.data(), zeros.size()).starts_with(bytes.substr(at, zeros.size()));
  };
  while (!bytes.empty()) {
    const bool is_hole = is_hole_at(0);
    std::size_t count = 0;
    while (count < bytes.size() && is_hole_at(count) == is_hole)
      count = std::min(count + zeros.size(), bytes.size());
    if (!is_hole) {
      if (auto written = write_all(fd, bytes.substr(0, count), shown); !written) return written;
    } else if (::ftruncate(fd, ::lseek(fd, static_cast<off_t>(count), SEEK_CUR)) != 0) {
      return file_failure(shown, "writing");
    }
    bytes.remove_prefix(count);
  }
  return {};
}

UniqueFd PartFile::find(int folder, const std::string& name) {
  return open_locked_part(folder, resumable_part_name(name), 0);
}

UniqueFd PartFile::find_in_use(int folder, const std::string& name) {
  UniqueFd file = open_part(folder, resumable_part_name(name), 0);
  struct stat facts{};
  const bool is_in_use =
      file && ::fstat(file.get(), &facts) == 0 && facts.st_uid == ::geteuid() && is_part_locked(file);
  return is_in_use ? std::move(file) : UniqueFd();
}

void PartFile::wait_for_release(UniqueFd in_use, std::chrono::milliseconds& budget, int interrupt) {
  constexpr int pause_ms = 100;
  constexpr int growths_of_live_copy = 10;  // one that is ending also writes what it has buffered
  off_t size = ::lseek(in_use.get(), 0, SEEK_END);
  for (int growths = 0; growths < growths_of_live_copy && budget.count() > 0 && is_part_locked(in_use);) {
    if (pollfd watched{interrupt, POLLIN, 0}; ::poll(&watched, 1, pause_ms) > 0) return;
    budget -= std::chrono::milliseconds(pause_ms);
    const off_t before = std::exchange(size, ::lseek(in_use.get(), 0, SEEK_END));
    if (size != before) ++growths;
  }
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
  part.size_ = offset;
  part.shown_ = shown_bytes(shown);
  return part;
}

PartFile::~PartFile() {
  if (file_) (void)::unlinkat(folder_.get(), name_.c_str(), 0);
}

Result<void> PartFile::write(std::string_view bytes, bool is_sparse) {
  if (is_sparse) {
    size_ += bytes.size();
    return append_with_holes(fd(), bytes, shown_);
  }
  if (direct_ == nullptr) {
    constexpr std::uint64_t block = DirectWriter::block_bytes;
    const std::uint64_t direct_from = std::max(cached_part_bytes, (size_ + block - 1) / block * block);
    const std::string_view cached = bytes.substr(0, direct_from - size_);
    if (auto written = write_all(fd(), cached, shown_); !written) return written;
    size_ += cached.size();
    bytes.remove_prefix(cached.size());
    if (bytes.empty()) return {};
    (void)::sync_file_range(fd(), 0, 0,
                            SYNC_FILE_RANGE_WRITE);  // so that the final fsync need not wait for them
    direct_ = std::make_unique<DirectWriter>(fd(), size_, shown_);
  }
  size_ += bytes.size();
  return direct_->write(bytes);
}

Result<void> PartFile::reopen_for_reading() {
  UniqueFd readable(::open(path_of_descriptor(fd()).c_str(), O_RDONLY | O_CLOEXEC));
  // The lock ends with the old descriptor, so the file first gets a name that no other copy looks for.
  std::string unique = unique_part_name();
  if (!readable || ::fsync(fd()) != 0 || ::renameat(folder(), name_.c_str(), folder(), unique.c_str()) != 0)
    return file_failure(shown_, "writing");
  name_ = std::move(unique);
  file_ = std::move(readable);
  return {};
}

Result<void> PartFile::finish() {
  return direct_ == nullptr ? Result<void>() : std::exchange(direct_, nullptr)->finish();
}

}  // namespace p2p
