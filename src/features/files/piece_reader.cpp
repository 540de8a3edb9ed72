#include "files/piece_reader.hpp"

#include <array>
#include <cerrno>

#include <poll.h>

#include "base/interrupted.hpp"
#include "files/copy_message.hpp"
#include "files/file_names.hpp"

namespace p2p {
namespace {

/// Ctrl-C also ends the program that writes into a pipe, and that end must not pass for the end of the data.
Result<void> confirm_end_of_stream(int fd, int interrupt) {
  constexpr int time_for_interrupt_ms = 250;
  struct stat facts{};
  if (interrupt < 0 || ::fstat(fd, &facts) != 0 || S_ISREG(facts.st_mode)) return {};
  pollfd watched{interrupt, POLLIN, 0};
  if (::poll(&watched, 1, time_for_interrupt_ms) == 0) return {};
  return fail(interrupted_error());
}

}  // namespace

FileVersion version_of_file(const struct stat& facts) {
  return {facts.st_dev, facts.st_ino, facts.st_size, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec};
}

Result<void> PieceReader::read(int fd, std::uint64_t begin, std::uint64_t end, std::string_view shown,
                               const OnPiece& on_piece) {
  buffer_.resize(copy_piece_size);
  for (std::uint64_t at = begin; at < end;) {
    if (pollfd watched{interrupt_, POLLIN, 0}; at > begin && ::poll(&watched, 1, 0) > 0)
      return fail(interrupted_error());
    const ssize_t got = ::pread(fd, buffer_.data(), std::min<std::uint64_t>(buffer_.size(), end - at),
                                static_cast<off_t>(at));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return file_failure(shown, "reading");
    if (got == 0)
      return fail(Errc::conflict, shown_bytes(shown) + ": it was truncated while it was read; copy it again");
    if (auto taken = on_piece({buffer_.data(), static_cast<std::size_t>(got)}); !taken) return taken;
    at += static_cast<std::uint64_t>(got);
  }
  return {};
}

Result<void> PieceReader::read_stream(int fd, int peer, std::string_view shown, const OnPiece& on_piece) {
  buffer_.resize(copy_piece_size);
  while (true) {
    std::array<pollfd, 3> watched{{{fd, POLLIN, 0}, {interrupt_, POLLIN, 0}, {peer, POLLRDHUP, 0}}};
    if (::poll(watched.data(), watched.size(), -1) < 0) continue;
    if (watched[1].revents != 0) return fail(interrupted_error());
    if (watched[0].revents == 0)
      return fail(Errc::node_unreachable, "the connection was closed by the other end");
    const ssize_t got = ::read(fd, buffer_.data(), buffer_.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return file_failure(shown, "reading");
    if (got == 0) return confirm_end_of_stream(fd, interrupt_);
    if (auto taken = on_piece({buffer_.data(), static_cast<std::size_t>(got)}); !taken) return taken;
  }
}

Result<void> PieceReader::hash(int fd, std::uint64_t size, std::string_view shown, Sha256& sum) {
  return read(fd, 0, size, shown, [&sum](std::string_view piece) {
    sum.add(piece);
    return Result<void>();
  });
}

Result<std::string> PieceReader::digest(int fd, std::uint64_t size, std::string_view shown) {
  Sha256 sum;
  if (auto hashed = hash(fd, size, shown, sum); !hashed) return fail(hashed.error());
  return finish_as_hex(sum);
}

std::string DigestCache::find(const struct stat& facts) const {
  const std::scoped_lock lock(mutex_);
  const auto found = digests_.find(version_of_file(facts));
  return found == digests_.end() ? std::string() : found->second;
}

void DigestCache::add(const struct stat& facts, const std::string& digest) {
  const std::scoped_lock lock(mutex_);
  if (digests_.size() < max_files) digests_.emplace(version_of_file(facts), digest);
}

}  // namespace p2p
