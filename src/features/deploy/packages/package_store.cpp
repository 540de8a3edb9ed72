#include "deploy/packages/package_store.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/transient_error.hpp"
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

Error not_stored(const Error& why) {
  return {why.code(), why.message() + "; the package was not stored", why.detail()};
}

/// The beginning of a package that does not fit would keep the disk full.
std::unexpected<Error> give_up(const fs::path& part, const Error& why) {
  ::unlink(part.c_str());
  return fail(not_stored(why));
}

Result<void> append_piece(int file, const fs::path& path, std::string_view piece) {
  const auto before = static_cast<std::uint64_t>(::lseek(file, 0, SEEK_END)), after = before + piece.size();
  if (after > small_package_bytes)
    if (auto room = check_room_for_package(path.parent_path(), piece.size()); !room) return room;
  if (auto written = write_all(file, piece, path.native()); !written) return written;
  return before / package_sync_step == after / package_sync_step ? Result<void>()
                                                                 : sync_file(file, path.native());
}

/// How well they compress is not known yet.
Result<void> check_room_for_chunks(const fs::path& directory, const ChunkIndex& index,
                                   const std::vector<std::size_t>& missing) {
  if (index.package_size() <= small_package_bytes) return {};
  std::uint64_t bytes = 0;
  for (const std::size_t number : missing) bytes += index.chunks[number].size;
  return check_room_for_package(directory, bytes);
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
fs::path PackageStore::timed_file(std::string_view hash) const {
  return size_of(complete_file(hash)) > 0 ? complete_file(hash) : chunked_.index_file(hash);
}
fs::path PackageStore::partial_file(std::string_view hash) const {
  return directory_ / (std::string(hash) + ".part");
}

PackageStore::Progress PackageStore::progress(std::string_view hash) const {
  if (!is_package_hash(hash)) return {};
  if (const std::uint64_t size = size_of(complete_file(hash)); size > 0) return {size, size, true};
  if (const Result<ChunkIndex> index = chunked_.index(hash);
      index && chunked_.chunks().missing(*index).empty())
    return {index->package_size(), index->package_size(), true};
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
                "upload refused: the piece extends beyond the size of the package; check the offset and the "
                "size in the request");
  Result<UniqueFd> lock = lock_packages(directory_);
  if (!lock) return fail(lock.error());
  const Progress before = progress(hash);
  if (before.complete) return before;
  if (offset > before.received)
    return fail(Errc::conflict,
                "the bytes before this piece are missing; resume at " + std::to_string(before.received),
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
  UniqueFd file(is_package_hash(hash) ? ::open(complete_file(hash).c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)
                                      : -1);
  if (file) return ArchiveFile(std::move(file)).read(offset, package_piece);
  const Result<ChunkIndex> index = chunked_.index(hash);
  if (!index) return fail(index.error());
  return chunked_.chunks().open(*index).read(offset, package_piece);
}

Result<ArchiveFile> PackageStore::load(std::string_view hash, FileHashes hashes) const {
  const fs::path path = complete_file(hash);
  UniqueFd file(is_package_hash(hash) ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1);
  if (!file) return load_chunked(hash, hashes);
  ArchiveFile archive(std::move(file));
  const Result<std::string> found = archive.size() > max_package_bytes ? "" : hash_and_list(archive, hashes);
  if (!found) return fail(found.error());
  if (*found == hash) return archive;
  ::unlink(path.c_str());
  return fail(Errc::not_found,
              path.native() + ": was damaged and has been removed; fetch or upload it again");
}

/// The sound chunks of a damaged package stay, so only the others are fetched again.
Result<ArchiveFile> PackageStore::load_chunked(std::string_view hash, FileHashes hashes) const {
  const Result<ChunkIndex> index = chunked_.index(hash);
  if (!index) return fail(index.error());
  Result<ArchiveFile> archive = chunked_.verify(hash, *index, hashes);
  if (archive || archive.error().code() == Errc::unavailable) return archive;
  ::unlink(chunked_.index_file(hash).c_str());
  return fail(Errc::not_found,
              chunked_.index_file(hash).native() +
                  ": the package was damaged and has been removed; fetch or upload it again");
}

Result<std::vector<std::size_t>> PackageStore::assemble(std::string_view hash, const ChunkIndex& index,
                                                        FileHashes hashes) const {
  if (!is_package_hash(hash))
    return fail(Errc::invalid_request, "a package name must be 64 lowercase hexadecimal digits");
  if (load(hash, hashes)) return std::vector<std::size_t>();
  const ChunkStore& chunks = chunked_.chunks();
  if (std::vector<std::size_t> missing = chunks.missing(index); !missing.empty()) {
    if (auto room = check_room_for_chunks(directory_, index, missing); !room)
      return fail(not_stored(room.error()));
    return missing;
  }
  const Result<ArchiveFile> archive = chunked_.verify(hash, index, hashes);
  if (!archive && archive.error().code() != Errc::not_found) return fail(archive.error());
  // Only services are kept in chunks. The files of an upgrade are read from HASH.tar.
  if (archive)
    if (auto listed = listing_of(*archive, FileHashes::omitted); !listed) return fail(listed.error());
  const Result<UniqueFd> lock = lock_packages(directory_);
  if (!lock) return fail(lock.error());
  if (std::vector<std::size_t> missing = chunks.missing(index); !missing.empty()) return missing;
  if (!archive)  // another sender has just replaced the damaged chunk
    return fail(Errc::unavailable, archive.error().message());
  if (auto written = chunked_.write_index(hash, index); !written) {
    if (is_full_disk(written.error())) chunked_.remove_unused_chunks(WallTime::max());
    return fail(not_stored(written.error()));
  }
  return std::vector<std::size_t>();
}

Result<void> PackageStore::add_chunks(const std::string& owner,
                                      const std::vector<CompressedChunk>& chunks) const {
  const Result<void> added = chunked_.chunks().add(owner, chunks);
  if (added) return {};
  if (is_full_disk(added.error())) remove_unused_chunks(WallTime::max());
  return fail(not_stored(added.error()));
}

Result<std::string> PackageStore::read_index(std::string_view hash) const {
  if (is_package_hash(hash) && size_of(complete_file(hash)) > 0) return std::string();
  const Result<ChunkIndex> index = chunked_.index(hash);
  if (!index) return fail(index.error());
  return write_chunk_index(*index);
}

Result<std::string> PackageStore::read_chunks(std::string_view hash, const ChunkRequest& request) const {
  const Result<ChunkIndex> index = chunked_.index(hash);
  if (!index) return fail(index.error());
  if (digest_of_index(*index) != request.index)
    return fail(Errc::not_found, "package " + std::string(short_hash(hash)) + ": has other chunks here");
  std::vector<ChunkId> ids;
  for (const std::size_t number : request.numbers) {
    if (number >= index->chunks.size())
      return fail(Errc::invalid_request, "chunks: a number is beyond the index");
    ids.push_back(index->chunks[number].id);
  }
  return chunked_.chunks().read_batch(index->owner, ids);
}

Result<void> PackageStore::check_room(std::uint64_t bytes) const {
  if (auto room = check_room_for_package(directory_, bytes); !room) return fail(not_stored(room.error()));
  return {};
}

void PackageStore::discard(std::string_view hash) const {
  if (!is_package_hash(hash)) return;
  ::unlink(complete_file(hash).c_str());
  if (::unlink(chunked_.index_file(hash).c_str()) == 0) remove_unused_chunks(WallTime::max());
}

/// If the lock is taken, the next `keep` does it.
void PackageStore::remove_unused_chunks(WallTime stored_before) const {
  if (struct stat facts{}; ::lstat((directory_ / "chunks").c_str(), &facts) != 0) return;
  if (const Result<UniqueFd> lock = lock_packages(directory_)) chunked_.remove_unused_chunks(stored_before);
}

Result<void> PackageStore::share(std::string_view hash, WallTime until) const {
  if (is_package_hash(hash) && !is_shared(hash, until))
    set_time(timed_file(hash), until + std::chrono::seconds(1));
  if (is_shared(hash, until)) return {};
  return fail(Errc::unavailable, "the package " + std::string(short_hash(hash)) + " could not be kept");
}

bool PackageStore::is_shared(std::string_view hash, WallTime at) const {
  struct stat facts{};
  return is_package_hash(hash) && ::lstat(timed_file(hash).c_str(), &facts) == 0 &&
         WallTime(std::chrono::seconds(facts.st_mtim.tv_sec)) > at;
}

void PackageStore::keep(const std::vector<std::string>& needed, WallTime now) const {
  for (const std::string& hash : needed)
    if (is_package_hash(hash)) set_time(timed_file(hash), now);
  const auto oldest =
      std::chrono::duration_cast<std::chrono::seconds>((now - unneeded_time).time_since_epoch());
  std::error_code error;
  for (fs::directory_iterator entry(directory_, error), end; !error && entry != end; entry.increment(error)) {
    const fs::path& file = entry->path();
    struct stat facts{};
    const bool is_package =
        file.extension() == ".tar" || file.extension() == ".part" || file.extension() == ".index";
    if (is_package && ::lstat(file.c_str(), &facts) == 0 && facts.st_mtim.tv_sec < oldest.count())
      ::unlink(file.c_str());
  }
  remove_unused_chunks(now - unneeded_time);
  chunked_.forget_verified();
}

}  // namespace p2p
