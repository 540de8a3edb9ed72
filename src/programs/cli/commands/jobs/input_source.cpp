#include "cli/commands/jobs/input_source.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

constexpr std::size_t input_piece = std::size_t{64} << 10;  // each node's thread holds two
constexpr std::uint64_t max_input_lead = std::uint64_t{4} << 20, input_free_step = std::uint64_t{1} << 20;
constexpr const char* input_buffer_name = "the temporary copy of standard input";
constexpr const char* input_spool_name = "the temporary copy of standard input in $TMPDIR (default /var/tmp)";

Result<UniqueFd> open_input_spool() {
  const char* const chosen = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe): a client sets none
  const std::string folder = chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
  std::string path = folder + "/p2p-input-XXXXXX";
  UniqueFd file(::mkostemp(path.data(), O_CLOEXEC));
  if (!file || ::unlink(path.c_str()) != 0)
    return system_failure(folder, "creating a file for standard input");
  return file;
}

}  // namespace

Result<void> InputSource::open(bool has_batches) {
  has_batches_ = has_batches;
  stopped_ = UniqueFd(::eventfd(0, EFD_CLOEXEC));
  struct stat input{};
  if (!stopped_ || ::fstat(STDIN_FILENO, &input) != 0) return system_failure("standard input", "opening");
  // Files in /proc and /sys have no blocks, and their size says nothing.
  if (const off_t at = ::lseek(STDIN_FILENO, 0, SEEK_CUR);
      S_ISREG(input.st_mode) && input.st_blocks > 0 && at >= 0) {
    begin_ = static_cast<std::uint64_t>(at);
    end_ = static_cast<std::uint64_t>(std::max(at, input.st_size));
    is_complete_ = true;
    return {};
  }
  Result<UniqueFd> buffer = has_batches ? open_input_spool() : UniqueFd(::memfd_create("input", MFD_CLOEXEC));
  if (!buffer) return fail(buffer.error());
  buffer_ = *std::move(buffer);
  return buffer_ ? Result<void>() : system_failure(input_buffer_name, "creating");
}

void InputSource::start(const std::vector<std::string>& readers, std::function<void()> on_end) {
  for (const std::string& reader : readers) positions_[reader] = begin_;
  if (buffer_) filler_ = std::jthread([this, on_end = std::move(on_end)] { fill(on_end); });
}

bool InputSource::has_room() const {
  if (positions_.empty()) return false;
  const auto [slowest, fastest] = std::ranges::minmax(positions_ | std::views::values);
  return end_ - (has_batches_ ? fastest : slowest) < max_input_lead;
}

void InputSource::fill(const std::function<void()>& on_end) {
  std::string piece(input_piece, '\0');
  Result<bool> has_more = true;
  while (has_more && *has_more) has_more = copy_piece(piece);
  if (has_more) return on_end();
  const std::lock_guard lock(mutex_);
  if (!error_) error_ = has_more.error();
  changed_.notify_all();
}

/// False at the end of the input.
Result<bool> InputSource::copy_piece(std::string& piece) {
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return error_ || has_room(); });
  }
  std::array<pollfd, 2> watched{{{STDIN_FILENO, POLLIN, 0}, {stopped_.get(), POLLIN, 0}}};
  if (::poll(watched.data(), watched.size(), -1) < 0) return true;
  if (watched[1].revents != 0) return fail(Errc::cancelled, "stopped");
  const ssize_t got = ::read(STDIN_FILENO, piece.data(), piece.size());
  if (got < 0 && errno != EINTR && errno != EAGAIN) return system_failure("standard input", "reading");
  if (got <= 0) return got != 0;
  const std::string_view bytes(piece.data(), static_cast<std::size_t>(got));
  if (auto written = write_all(buffer_.get(), bytes, has_batches_ ? input_spool_name : input_buffer_name);
      !written)
    return fail(written.error());
  const std::lock_guard lock(mutex_);
  end_ += bytes.size();
  free_read_bytes();
  changed_.notify_all();
  return true;
}

void InputSource::free_read_bytes() {
  if (positions_.empty()) return;
  const std::uint64_t slowest = std::ranges::min(positions_ | std::views::values);
  const std::uint64_t until = slowest - slowest % input_free_step;
  if (until == begin_) return;
  (void)::fallocate(buffer_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(begin_),
                    static_cast<off_t>(until - begin_));
  begin_ = until;
}

/// It reads under the lock, so that the bytes cannot be freed meanwhile.
Result<std::string> InputSource::read(const std::string& reader) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] {
    return error_ || is_complete_ || !positions_.contains(reader) || positions_.at(reader) < end_;
  });
  if (error_) return fail(*error_);
  if (!positions_.contains(reader)) return fail(Errc::cancelled, "the command has ended");
  std::uint64_t& position = positions_.at(reader);
  const auto wanted = static_cast<std::size_t>(std::min<std::uint64_t>(input_piece, end_ - position));
  if (wanted == 0) return std::string();
  Result<std::string> bytes =
      read_at(buffer_ ? buffer_.get() : STDIN_FILENO, position, wanted, "standard input");
  if (!bytes) return bytes;
  if (bytes->size() < wanted)
    return fail(Errc::unavailable,
                "standard input: the file was truncated while it was being sent, so the command got only "
                "part of it; check what the command did before you run it again");
  position += wanted;
  changed_.notify_all();
  return bytes;
}

void InputSource::confirm_end() {
  const std::lock_guard lock(mutex_);
  is_complete_ = true;
  changed_.notify_all();
}

void InputSource::remove(const std::string& reader) {
  const std::lock_guard lock(mutex_);
  positions_.erase(reader);
  changed_.notify_all();
}

void InputSource::stop() {
  const std::lock_guard lock(mutex_);
  error_ = Error(Errc::cancelled, "stopped");
  if (stopped_) (void)::eventfd_write(stopped_.get(), 1);
  changed_.notify_all();
}

}  // namespace p2p
