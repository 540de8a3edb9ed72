#include "files/direct_writer.hpp"

#include <cerrno>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

/// A failure only means that the cache is used.
void set_direct(int fd, bool is_direct) {
  const int flags = ::fcntl(fd, F_GETFL);
  if (flags >= 0) (void)::fcntl(fd, F_SETFL, is_direct ? flags | O_DIRECT : flags & ~O_DIRECT);
}

/// What a direct write leaves over goes through the cache, which also reports a lasting error such as a full disk.
Result<void> write_block(int fd, std::uint64_t offset, std::string_view bytes, bool is_aligned,
                         const std::string& shown) {
  std::size_t done = 0;
  if (is_aligned) {
    set_direct(fd, true);
    const ssize_t count = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    done = count < 0 ? 0 : static_cast<std::size_t>(count);
    set_direct(fd, false);
  }
  if (done == bytes.size()) return {};
  if (::lseek(fd, static_cast<off_t>(offset + done), SEEK_SET) < 0) return system_failure(shown, "lseek");
  return write_all(fd, bytes.substr(done), shown);
}

}  // namespace

DirectWriter::DirectWriter(int fd, std::uint64_t offset, std::string shown)
    : fd_(fd),
      shown_(std::move(shown)),
      offset_(offset),
      filling_(std::make_unique_for_overwrite<Block>()),
      writing_(std::make_unique_for_overwrite<Block>()) {}

Result<void> DirectWriter::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t count = bytes.copy(filling_->bytes + filled_, block_bytes - filled_);
    bytes.remove_prefix(count);
    filled_ += count;
    if (filled_ < block_bytes) break;
    if (auto written = wait(); !written) return written;
    std::swap(filling_, writing_);
    filled_ = 0;
    // When no thread can be started, the work is deferred until `wait`.
    written_ = std::async(std::launch::async | std::launch::deferred, &write_block, fd_,
                          std::exchange(offset_, offset_ + block_bytes),
                          std::string_view(writing_->bytes, block_bytes), true, shown_);
  }
  return {};
}

Result<void> DirectWriter::finish() {
  if (auto written = wait(); !written) return written;
  return write_block(fd_, offset_, {filling_->bytes, std::exchange(filled_, 0)}, false, shown_);
}

Result<void> DirectWriter::wait() { return written_.valid() ? written_.get() : Result<void>(); }

}  // namespace p2p
