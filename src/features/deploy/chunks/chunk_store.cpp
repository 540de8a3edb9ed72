#include "deploy/chunks/chunk_store.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <deque>
#include <functional>
#include <mutex>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// Each is open until it has been synced. The first sync of such a group does most of the work for all.
constexpr std::size_t chunks_per_sync = 32;

/// Without the file, the chunk counts as missing, and the next transfer replaces it.
std::unexpected<Error> remove_damaged_chunk(const std::string& path) {
  ::unlink(path.c_str());
  return fail(Errc::not_found, path + ": this chunk of a package was damaged and has been removed");
}

Result<std::string> read_frame(const std::string& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file && errno == ENOENT) return fail(Errc::not_found, path + ": this chunk of a package is missing");
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0) return system_failure(path, "open");
  Result<std::string> frame =
      read_at(file.get(), 0, std::min(static_cast<std::size_t>(facts.st_size), max_frame_bytes), path);
  if (!frame && errno == EIO) return remove_damaged_chunk(path);
  return frame;
}

Result<std::string> decode_stored_chunk(ChunkCodec& codec, const std::string& path, std::string_view frame) {
  Result<std::string> content = codec.decompress(frame);
  if (!content && content.error().code() == Errc::invalid_request) return remove_damaged_chunk(path);
  return content;
}

Result<std::string> read_stored_chunk(ChunkCodec& codec, const std::string& path) {
  const Result<std::string> frame = read_frame(path);
  return frame ? decode_stored_chunk(codec, path, *frame) : frame;
}

/// A file that gets its name once it is on the disk, and is deleted otherwise.
class ChunkDraft {
 public:
  explicit ChunkDraft(std::string path)
      : path_(std::move(path)), draft_(fs::path(path_).replace_filename(".new-XXXXXX")) {}
  ChunkDraft(const ChunkDraft&) = delete;
  ChunkDraft& operator=(const ChunkDraft&) = delete;
  ~ChunkDraft() {
    if (file_) ::unlink(draft_.c_str());
  }

  Result<void> write(std::string_view frame) {
    file_ = UniqueFd(::mkostemp(draft_.data(), O_CLOEXEC));
    if (!file_) return system_failure(draft_, "open");
    if (auto written = write_all(file_.get(), frame, draft_); !written) return written;
    (void)::sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);  // only starts what `sync` waits for
    return {};
  }
  [[nodiscard]] Result<void> sync() const { return sync_file(file_.get(), draft_); }
  Result<void> publish() {
    if (::rename(draft_.c_str(), path_.c_str()) != 0) return system_failure(path_, "rename");
    file_.reset();
    return {};
  }

 private:
  std::string path_, draft_;
  UniqueFd file_;
};

Result<void> publish_all(std::deque<ChunkDraft>& drafts) {
  for (const ChunkDraft& draft : drafts)
    if (auto synced = draft.sync(); !synced) return synced;
  for (ChunkDraft& draft : drafts)
    if (auto published = draft.publish(); !published) return published;
  drafts.clear();
  return {};
}

/// Reads an archive from its chunks. Most reads continue where the last one has ended, so it keeps that chunk.
class ChunkReader {
 public:
  ChunkReader(ChunkStore store, ChunkIndex index) : store_(std::move(store)), index_(std::move(index)) {}

  Result<std::string> read(std::uint64_t offset, std::size_t size) {
    const std::scoped_lock lock(mutex_);
    std::string bytes;
    bytes.reserve(size);
    auto chunk = std::prev(std::ranges::upper_bound(index_.chunks, offset, {}, &Chunk::offset));
    for (; bytes.size() < size; ++chunk) {
      if (auto loaded = load(*chunk); !loaded) return fail(loaded.error());
      bytes.append(content_, offset + bytes.size() - chunk->offset, size - bytes.size());
    }
    return bytes;
  }

 private:
  Result<void> load(const Chunk& chunk) {
    if (loaded_ == &chunk) return {};
    const std::string path = store_.path_of(index_.owner, chunk.id);
    Result<std::string> content = read_stored_chunk(codec_, path);
    if (!content) return fail(content.error());
    if (content->size() != chunk.size)
      return fail(Errc::not_found, path + ": this chunk does not have the size that its index states");
    content_ = *std::move(content);
    loaded_ = &chunk;
    return {};
  }

  const ChunkStore store_;
  const ChunkIndex index_;
  std::mutex mutex_;
  ChunkCodec codec_;
  const Chunk* loaded_ = nullptr;
  std::string content_;
};

}  // namespace

std::string ChunkStore::path_of(const std::string& owner, const ChunkId& id) const {
  return fmt::format("{}/{}/{}", directory_.native(), owner, name_of_chunk(id));
}

Result<void> ChunkStore::add(const std::string& owner, const std::vector<CompressedChunk>& chunks) const {
  for (const fs::path& folder : {directory_, directory_ / owner})
    if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST)
      return system_failure(folder.native(), "mkdir");
  std::deque<ChunkDraft> drafts;
  std::set<ChunkId> seen;
  for (const CompressedChunk& chunk : chunks) {
    if (!seen.insert(chunk.id).second) continue;
    if (auto written = drafts.emplace_back(path_of(owner, chunk.id)).write(chunk.frame); !written)
      return written;
    if (drafts.size() < chunks_per_sync) continue;
    if (auto published = publish_all(drafts); !published) return published;
  }
  return publish_all(drafts);
}

std::vector<std::size_t> ChunkStore::missing(const ChunkIndex& index) const {
  std::vector<std::size_t> numbers;
  std::set<ChunkId> seen;
  for (std::size_t number = 0; number < index.chunks.size(); ++number) {
    const ChunkId& id = index.chunks[number].id;
    if (seen.insert(id).second && ::access(path_of(index.owner, id).c_str(), R_OK) != 0)
      numbers.push_back(number);
  }
  return numbers;
}

Result<std::string> ChunkStore::read_batch(const std::string& owner, std::span<const ChunkId> ids) const {
  ChunkCodec codec;
  std::string batch;
  for (const ChunkId& id : ids.first(std::min(ids.size(), max_batch_chunks))) {
    const std::string path = path_of(owner, id);
    const Result<std::string> frame = read_frame(path);
    if (!frame) return fail(frame.error());
    if (auto content = decode_stored_chunk(codec, path, *frame); !content) return fail(content.error());
    add_to_batch(batch, *frame);
    if (batch.size() >= full_batch_bytes) break;
  }
  return batch;
}

ArchiveFile ChunkStore::open(const ChunkIndex& index) const {
  return {index.package_size(),
          std::bind_front(&ChunkReader::read, std::make_shared<ChunkReader>(*this, index))};
}

std::string ChunkStore::stamp(const ChunkIndex& index) const {
  Sha256 sum;
  for (const Chunk& chunk : index.chunks) {
    struct stat facts{};
    const std::string path = path_of(index.owner, chunk.id);
    (void)::lstat(path.c_str(), &facts);
    sum.add(fmt::format("{} {} {} {} {}.{}\n", path, chunk.size, facts.st_ino, facts.st_size,
                        facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec));
  }
  return std::string(as_text(sum.finish()));
}

Result<void> ChunkStore::sync_names(const std::string& owner) const {
  for (const fs::path& folder : {directory_ / owner, directory_}) {
    const UniqueFd open(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!open) return system_failure(folder.native(), "open");
    if (auto synced = sync_file(open.get(), folder.native()); !synced) return synced;
  }
  return {};
}

void ChunkStore::remove_damaged(const ChunkIndex& index) const {
  ChunkCodec codec;
  std::set<ChunkId> seen;
  for (const Chunk& chunk : index.chunks) {
    if (!seen.insert(chunk.id).second) continue;
    const std::string path = path_of(index.owner, chunk.id);
    if (const auto content = read_stored_chunk(codec, path); content && id_of_chunk(*content) != chunk.id)
      ::unlink(path.c_str());
  }
}

void ChunkStore::remove_unused(const std::set<std::string>& used, WallTime before) const {
  std::error_code error;
  for (fs::recursive_directory_iterator entry(directory_, error), end; !error && entry != end;
       entry.increment(error)) {
    struct stat facts{};
    if (!used.contains(entry->path().native()) && ::lstat(entry->path().c_str(), &facts) == 0 &&
        !S_ISDIR(facts.st_mode) && WallTime(std::chrono::seconds(facts.st_mtim.tv_sec)) < before)
      ::unlink(entry->path().c_str());
  }
}

}  // namespace p2p
