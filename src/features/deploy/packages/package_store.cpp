#include "deploy/packages/package_store.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds package_lock_timeout{10};  // a holder writes one piece
constexpr std::size_t tar_end = 1024;                     // an archive ends with so many zeros
// One sync of a whole large package would look like a stalled disk.
constexpr std::uint64_t package_sync_step = std::uint64_t{16} << 20;

std::uint64_t size_of(const fs::path& file) {
  struct stat facts{};
  return ::lstat(file.c_str(), &facts) == 0 ? static_cast<std::uint64_t>(facts.st_size) : 0;
}

void set_time(const fs::path& file, WallTime now) {
  const timespec time{std::chrono::duration_cast<std::chrono::seconds>(now.time_since_epoch()).count(), 0};
  const std::array<timespec, 2> times{time, time};
  (void)::utimensat(AT_FDCWD, file.c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
}

Result<UniqueFd> lock_packages(const fs::path& directory) {
  const fs::path file = directory / "lock";
  UniqueFd lock(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!lock) return system_failure(file.native(), "open");
  if (!lock_file(lock.get(), package_lock_timeout))
    return fail(Errc::unavailable, file.native() + ": another node holds the lock; try again later");
  return lock;
}

/// The beginning of a package that does not fit would keep the disk full.
std::unexpected<Error> give_up(const fs::path& part, const Error& why) {
  ::unlink(part.c_str());
  return fail(why.code(), why.message() + "; the package was not stored", why.detail());
}

Result<void> append_piece(int file, const fs::path& path, std::string_view piece) {
  const auto before = static_cast<std::uint64_t>(::lseek(file, 0, SEEK_END)), after = before + piece.size();
  if (after > small_package_bytes)
    if (auto room = check_room_for_package(path.parent_path(), piece.size()); !room) return room;
  if (auto written = write_all(file, piece, path.native()); !written) return written;
  return before / package_sync_step == after / package_sync_step ? Result<void>()
                                                                 : sync_file(file, path.native());
}

bool ends_like_an_archive(int file, std::uint64_t size) {
  if (size < tar_end) return false;
  const Result<std::string> end = read_at(file, size - tar_end, tar_end, {});
  return end && end->find_first_not_of('\0') == end->npos;
}

}  // namespace

fs::path PackageStore::complete_file(std::string_view hash) const {
  return directory_ / (std::string(hash) + ".tar");
}
fs::path PackageStore::partial_file(std::string_view hash) const {
  return directory_ / (std::string(hash) + ".part");
}

PackageStore::Progress PackageStore::progress(std::string_view hash) const {
  if (!is_package_hash(hash)) return {};
  if (const std::uint64_t size = size_of(complete_file(hash)); size > 0) return {size, size, true};
  return {0, size_of(partial_file(hash)), false};
}

Result<PackageStore::Progress> PackageStore::add(std::string_view hash, std::uint64_t offset,
                                                 std::string_view piece, std::uint64_t size) const {
  if (!is_package_hash(hash))
    return fail(Errc::invalid_request, "a package name must be 64 lowercase hexadecimal digits");
  // Without a size, the whole is hashed after each piece that may be the last.
  const std::uint64_t limit = size > 0 ? max_bytes_ : small_package_bytes;
  const auto too_large = [size] {
    return fail(Errc::too_large,
                size > 0 ? "a package may be at most 1 GiB"
                         : "a package may be at most 64 MiB without the parameter `size`, and 1 GiB with it");
  };
  if (size > limit || offset > limit) return too_large();
  if (size > 0 && offset + piece.size() > size)
    return fail(Errc::invalid_request,
                "upload refused: the chunk extends beyond the size of the package; check the offset and the "
                "size in the request");
  Result<UniqueFd> lock = lock_packages(directory_);
  if (!lock) return fail(lock.error());
  const Progress before = progress(hash);
  if (before.complete) return before;
  if (offset > before.received)
    return fail(Errc::conflict,
                "the bytes before this chunk are missing; resume at " + std::to_string(before.received),
                Value{{"received", static_cast<std::int64_t>(before.received)}});
  const fs::path path = partial_file(hash);
  if (offset + piece.size() > limit) {
    ::unlink(path.c_str());  // it cannot become a package any more
    return too_large();
  }
  const UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return system_failure(path.native(), "open");
  const std::uint64_t known = before.received - offset;
  if (known < piece.size()) {
    const auto written = append_piece(file.get(), path, piece.substr(known));
    if (!written) return give_up(path, written.error());
  }
  const std::uint64_t received = std::max(before.received, offset + piece.size());
  const bool is_all = size > 0 ? received >= size : ends_like_an_archive(file.get(), received);
  lock->reset();  // hashing takes seconds
  return is_all ? finish(hash, file.get(), received, size > 0) : Progress{size, received, false};
}

/// Checks the whole package. If its size is unknown, more pieces may follow even though it ends like an archive.
Result<PackageStore::Progress> PackageStore::finish(std::string_view hash, int part, std::uint64_t size,
                                                    bool is_size_known) const {
  const fs::path path = partial_file(hash);
  const Result<std::string> digest = sha256_of_file(part, size, path.native());
  if (!digest) return fail(digest.error());
  const Result<UniqueFd> lock = lock_packages(directory_);
  if (!lock) return fail(lock.error());
  const Progress now = progress(hash);  // another sender may have completed, extended or discarded it
  if (struct stat facts{};
      now.complete || now.received != size || ::fstat(part, &facts) != 0 || facts.st_nlink == 0)
    return now;
  if (hex(*digest) != hash) {
    if (!is_size_known) return Progress{0, size, false};
    ::unlink(path.c_str());
    return fail(Errc::invalid_request, "package " + std::string(short_hash(hash)) +
                                           ": the uploaded bytes do not match this hash and were discarded; "
                                           "upload them again from the beginning");
  }
  if (auto synced = sync_file(part, path.native()); !synced) return give_up(path, synced.error());
  if (::rename(path.c_str(), complete_file(hash).c_str()) != 0)
    return give_up(path, system_failure(path.native(), "rename").error());
  if (const UniqueFd folder(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)); folder)
    (void)sync_file(folder.get(), directory_.native());
  return Progress{size, size, true};
}

Result<std::string> PackageStore::read(std::string_view hash, std::uint64_t offset) const {
  const UniqueFd file(
      is_package_hash(hash) ? ::open(complete_file(hash).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1);
  if (!file) return fail(Errc::not_found, "this node has no package " + std::string(short_hash(hash)));
  return read_at(file.get(), std::min<std::uint64_t>(offset, max_package_bytes), package_piece, hash);
}

Result<ArchiveFile> PackageStore::load(std::string_view hash) const {
  const fs::path path = complete_file(hash);
  UniqueFd file(is_package_hash(hash) ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1);
  if (!file) return fail(Errc::not_found, "this node has no package " + std::string(short_hash(hash)));
  const std::uint64_t size = std::min<std::uint64_t>(size_of(path), max_package_bytes);
  const Result<std::string> digest = sha256_of_file(file.get(), size, path.native());
  if (!digest) return fail(digest.error());
  if (hex(*digest) == hash) return ArchiveFile(std::move(file));
  ::unlink(path.c_str());
  return fail(Errc::not_found,
              path.native() + ": was damaged and has been removed; fetch or upload it again");
}

void PackageStore::discard(std::string_view hash) const {
  if (is_package_hash(hash)) ::unlink(complete_file(hash).c_str());
}

Result<void> PackageStore::share(std::string_view hash, WallTime until) const {
  if (is_package_hash(hash) && !is_shared(hash, until))
    set_time(complete_file(hash), until + std::chrono::seconds(1));
  if (is_shared(hash, until)) return {};
  return fail(Errc::unavailable, "the package " + std::string(short_hash(hash)) + " could not be kept");
}

bool PackageStore::is_shared(std::string_view hash, WallTime at) const {
  struct stat facts{};
  return is_package_hash(hash) && ::lstat(complete_file(hash).c_str(), &facts) == 0 &&
         WallTime(std::chrono::seconds(facts.st_mtim.tv_sec)) > at;
}

void PackageStore::keep(const std::vector<std::string>& needed, WallTime now) const {
  for (const std::string& hash : needed)
    if (is_package_hash(hash)) set_time(complete_file(hash), now);
  const auto oldest =
      std::chrono::duration_cast<std::chrono::seconds>((now - unneeded_time).time_since_epoch());
  std::error_code error;
  for (fs::directory_iterator entry(directory_, error), end; !error && entry != end; entry.increment(error)) {
    const fs::path& file = entry->path();
    struct stat facts{};
    const bool is_package = file.extension() == ".tar" || file.extension() == ".part";
    if (is_package && ::lstat(file.c_str(), &facts) == 0 && facts.st_mtim.tv_sec < oldest.count())
      ::unlink(file.c_str());
  }
}

}  // namespace p2p
