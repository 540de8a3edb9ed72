#include "deploy/chunks/chunked_packages.hpp"

#include <cerrno>
#include <set>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/memory/returned_memory.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// A new version and the one before it. The listing of each takes about 200 bytes of memory for each file.
constexpr std::size_t max_verified_packages = 2;

}  // namespace

fs::path ChunkedPackages::index_file(std::string_view hash) const {
  return directory_ / (std::string(hash) + ".index");
}

Result<ChunkIndex> ChunkedPackages::index(std::string_view hash) const {
  const std::string path = index_file(hash);
  const UniqueFd file(is_package_hash(hash) ? ::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1);
  if (!file && (!is_package_hash(hash) || errno == ENOENT))
    return fail(Errc::not_found, fmt::format("this node has no package {}", short_hash(hash)));
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0) return system_failure(path, "open");
  const auto bytes =
      read_at(file.get(), 0, std::min(static_cast<std::size_t>(facts.st_size), max_index_bytes), path);
  if (!bytes) return fail(bytes.error());
  Result<ChunkIndex> read = read_chunk_index(*bytes);
  if (!read) return fail(Errc::not_found, path + ": is damaged; fetch or upload the package again");
  return read;
}

Result<ArchiveFile> ChunkedPackages::verify(std::string_view hash, const ChunkIndex& index,
                                            FileHashes hashes) const {
  std::string stamp = chunks_.stamp(index);
  {
    const std::scoped_lock lock(memory_->mutex);
    for (const Verified& each : memory_->latest)
      if (each.hash == hash && each.stamp == stamp) return each.archive;
  }
  ArchiveFile archive = chunks_.open(index);
  const Result<std::string> found = hash_and_list(archive, hashes);
  if (!found && found.error().code() != Errc::not_found) return fail(found.error());
  if (!found || *found != hash) {
    chunks_.remove_damaged(index);
    if (chunks_.missing(index).empty())
      return fail(
          Errc::invalid_request,
          fmt::format("package {}: the chunks of its index do not match this hash", short_hash(hash)));
    return fail(Errc::not_found,
                fmt::format("package {}: a chunk was damaged or missing; fetch or upload the package again",
                            short_hash(hash)));
  }
  const std::scoped_lock lock(memory_->mutex);
  memory_->latest.push_front({std::string(hash), std::move(stamp), archive});
  if (memory_->latest.size() > max_verified_packages) memory_->latest.pop_back();
  return archive;
}

void ChunkedPackages::forget_verified() const {
  const std::scoped_lock lock(memory_->mutex);
  if (!memory_->latest.empty()) count_large_buffer_freed();
  memory_->latest.clear();
}

Result<void> ChunkedPackages::write_index(std::string_view hash, const ChunkIndex& index) const {
  if (auto synced = chunks_.sync_names(index.owner); !synced) return synced;
  const std::string path = index_file(hash), draft = path + ".part";
  const UniqueFd file(::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(draft, "open");
  Result<void> done = write_all(file.get(), write_chunk_index(index), draft);
  if (done) done = sync_file(file.get(), draft);
  if (done && ::rename(draft.c_str(), path.c_str()) != 0) done = system_failure(path, "rename");
  if (!done) {
    ::unlink(draft.c_str());
    return done;
  }
  const UniqueFd folder(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return system_failure(directory_.native(), "open");
  return sync_file(folder.get(), directory_.native());
}

/// A damaged index names no chunks. But if reading one fails, it is not known what is unused, and nothing is removed.
void ChunkedPackages::remove_unused_chunks(WallTime stored_before) const {
  std::set<std::string> used;
  std::error_code error;
  for (fs::directory_iterator entry(directory_, error), end; !error && entry != end; entry.increment(error)) {
    if (entry->path().extension() != ".index") continue;
    const Result<ChunkIndex> read = index(entry->path().stem().native());
    if (!read && read.error().code() == Errc::not_found) continue;
    if (!read) return;
    for (const Chunk& chunk : read->chunks) used.insert(chunks_.path_of(read->owner, chunk.id));
  }
  if (!error) chunks_.remove_unused(used, stored_before);
}

}  // namespace p2p
