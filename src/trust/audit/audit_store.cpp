#include "audit/audit_store.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <string>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/disk_wait.hpp"
#include "base/files/file_io.hpp"
#include "state/ownership.hpp"

namespace p2p {

namespace fs = std::filesystem;

constexpr std::chrono::seconds lock_timeout{2};

namespace {

/// A record has about 600 bytes.
std::uint64_t audit_reserve_on(const DiskSpace& disk) {
  return disk.scaled(std::uint64_t{4} << 20, std::uint64_t{64} << 10);
}

/// Creates an empty file with its reserve.
Result<void> prepare_audit_file(const fs::path& path) {
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file && allocate_blocks(file.get(), 0, audit_reserve_on(DiskSpace::of(path)))) return {};
  return system_failure(path.native(), "open");
}

}  // namespace

Result<void> sync_parent(const fs::path& path) {
  const fs::path parent = path.has_parent_path() ? path.parent_path() : fs::path(".");
  const UniqueFd folder(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return system_failure(parent.native(), "open");
  return sync_file(folder.get(), parent.native());
}

/// After all that exist: the first ones may have been removed.
fs::path unused_name(const fs::path& path, std::string_view suffix) {
  const std::string begin = path.stem().native() + "-" + std::string(suffix) + "-";
  unsigned last = 0;
  std::error_code error;
  for (fs::directory_iterator at(path.parent_path(), error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().native();
    unsigned number = 0;
    if (name.starts_with(begin))
      std::from_chars(name.data() + begin.size(), name.data() + name.size(), number);
    last = std::max(last, number);
  }
  for (unsigned number = last + 1;; ++number) {
    char digits[16] = {};
    std::snprintf(digits, sizeof digits, "%04u", number);
    fs::path name = path.parent_path() / (begin + digits);
    name += path.extension();
    if (struct stat facts{}; ::lstat(name.c_str(), &facts) != 0) return name;
  }
}

Result<std::unique_ptr<AuditFile>> AuditFile::open(fs::path path) {
  std::unique_ptr<AuditFile> file(new AuditFile(std::move(path)));
  if (auto opened = file->reopen(); !opened) return fail(std::move(opened.error()));
  if (auto synced = sync_parent(file->path_); !synced) return fail(std::move(synced.error()));
  return file;
}

Result<void> AuditFile::reopen() {
  file_ = UniqueFd();  // first, since the lock below would conflict with our own
  allocated_ = 0;
  UniqueFd file(
      ::open(path_.c_str(), O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  if (!file) return system_failure(path_.native(), "open");
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0) return system_failure(path_.native(), "stat");
  if (auto checked = check_file(facts, path_.native()); !checked) return checked;
  if (!lock_file(file.get(), lock_timeout)) {
    if (errno != EWOULDBLOCK && errno != EINTR) return system_failure(path_.native(), "flock");
    return fail(Errc::unavailable, path_.native() + ": another process is writing to this audit log");
  }
  size_ = static_cast<std::uint64_t>(facts.st_size);
  file_ = std::move(file);
  return {};
}

Result<void> AuditFile::append(std::string_view bytes) {
  auto written = write_all(file_.get(), bytes, path_.native());
  if (written) size_ += bytes.size();
  return written;
}

AuditRoom AuditFile::make_room(std::uint64_t bytes) {
  const DiskSpace disk = DiskSpace::of(path_);
  const std::uint64_t reserve = audit_reserve_on(disk), step = reserve / 8;
  const auto extend = [this](std::uint64_t room) {
    if (!allocate_blocks(file_.get(), size_, room)) return false;
    allocated_ = std::max(allocated_, size_ + room);
    return true;
  };
  if (allocated_ >= size_ + bytes + reserve || extend(bytes + reserve + step))
    return {allocated_ - size_, reserve, disk};
  if (allocated_ < size_ + bytes) (void)extend(bytes);
  // After a restart, only the file system knows what is left of the reserve.
  return {std::max({allocated_, allocated_bytes(file_.get()), size_}) - size_, reserve, disk};
}

Result<void> AuditFile::sync() {
  struct stat facts{};
  // a deleted file cannot be read again, so nothing was recorded
  if (::fstat(file_.get(), &facts) == 0 && facts.st_nlink == 0)
    return fail(Errc::unavailable,
                path_.native() + ": was deleted while in use; restart the node to begin a new one");
  const DiskWait wait(path_.native());
  while (::fdatasync(file_.get()) != 0) {
    if (errno != EINTR) return system_failure(path_.native(), "fsync");
  }
  return {};
}

Result<void> AuditFile::truncate(std::uint64_t size) {
  if (auto opened = reopen(); !opened) return opened;
  if (size_ < size)
    return fail(Errc::unavailable,
                path_.native() + ": was deleted or shortened by another program; restart the node");
  if (size_ == size) return {};
  if (::ftruncate(file_.get(), static_cast<off_t>(size)) != 0)
    return system_failure(path_.native(), "truncate");
  size_ = size;
  return sync_file(file_.get(), path_.native());
}

Result<void> AuditFile::rotate(std::string_view date) {
  const fs::path rotated = unused_name(path_, date);
  const fs::path next = path_.parent_path() / ('.' + path_.filename().native() + ".next");
  Result<void> moved = prepare_audit_file(next);
  if (moved && ::rename(path_.c_str(), rotated.c_str()) != 0)
    moved = system_failure(path_.native(), "rename");
  if (!moved || ::rename(next.c_str(), path_.c_str()) != 0) (void)::unlink(next.c_str());
  if (!moved) return moved;
  release_unused_blocks(file_.get());
  size_ = 0;  // set even if the new file cannot be created yet: `truncate` creates it
  if (auto opened = reopen(); !opened) return opened;
  return sync_parent(path_);
}

/// A file with other content at the path is reported only by reopen_if_moved, so that it is not logged for each record.
bool AuditFile::is_displaced() const {
  struct stat at_path{}, opened_file{};
  if (!file_ || ::fstat(file_.get(), &opened_file) != 0) return false;
  if (::lstat(path_.c_str(), &at_path) != 0) return errno == ENOENT;
  if (at_path.st_dev != opened_file.st_dev || at_path.st_ino != opened_file.st_ino)
    return at_path.st_size == 0;
  return std::cmp_less(at_path.st_size, size_);
}

/// An existing file is used only if it is empty; otherwise its records would belong to another chain.
Result<bool> AuditFile::reopen_if_moved() {
  struct stat at_path{}, opened_file{};
  const bool gone = ::lstat(path_.c_str(), &at_path) != 0;
  if (gone && errno != ENOENT) return fail(system_failure(path_.native(), "stat").error());
  const bool open = file_ && ::fstat(file_.get(), &opened_file) == 0;
  if (!gone && open && at_path.st_dev == opened_file.st_dev && at_path.st_ino == opened_file.st_ino) {
    const std::uint64_t before = std::exchange(size_, static_cast<std::uint64_t>(at_path.st_size));
    allocated_ = 0;
    return before > 0 && size_ == 0;  // logrotate's copytruncate
  }
  if (!gone && at_path.st_size > 0)
    return fail(Errc::unavailable,
                path_.native() +
                    ": was replaced by a file that is not empty; move that file elsewhere and send SIGHUP");
  release_unused_blocks(file_.get());
  size_ = 0;  // set even if the new file cannot be created yet: `truncate` creates it
  if (auto opened = reopen(); !opened) return fail(std::move(opened.error()));
  if (auto synced = sync_parent(path_); !synced) return fail(std::move(synced.error()));
  return true;
}

}  // namespace p2p
