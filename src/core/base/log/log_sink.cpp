#include "base/log/log_sink.hpp"

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log/journal.hpp"
#include "base/processes/process_limits.hpp"

namespace p2p {
namespace {

// O_NONBLOCK matters if the file is a named pipe.
int open_file(const std::string& path) {
  return ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK | O_NOCTTY, 0640);
}

std::string cannot_open(const std::string& path, int error) {
  return "cannot open the log file " + path + ": " + system_error_text(error);
}

}  // namespace

LogSink::LogSink(const std::string& file, Notice notice) : notice_(std::move(notice)) {
  if (auto opened = open(file); !opened) throw std::runtime_error(opened.error().message());
}

LogSink::~LogSink() {
  if (owns_fd_) ::close(fd_);
}

void LogSink::use_stderr() {
  fd_ = STDERR_FILENO;
  struct stat kind{};
  if (::fstat(fd_, &kind) != 0) return;
  poll_first_ = S_ISSOCK(kind.st_mode);  // a socket, such as journald's, cannot be reopened
  if (!S_ISFIFO(kind.st_mode) && !S_ISCHR(kind.st_mode)) return;
  const int reopened = ::open("/proc/self/fd/2", O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
  poll_first_ = reopened < 0;  // a pipe of another user
  if (reopened < 0) return;
  fd_ = reopened;
  owns_fd_ = true;
  // so that a burst of lines does not count as a stall
  if (S_ISFIFO(kind.st_mode)) (void)::fcntl(fd_, F_SETPIPE_SZ, 1024 * 1024);
}

/// Writes part of `text`, possibly nothing; returns the number of bytes.
std::size_t LogSink::write_some(std::string_view text) {
  std::size_t done = 0;
  while (done < text.size()) {
    auto left = text.substr(done);
    if (poll_first_) {
      pollfd room{fd_, POLLOUT, 0};
      if (::poll(&room, 1, 0) != 1 || (room.revents & POLLOUT) == 0) return done;
      left = left.substr(0, PIPE_BUF);  // the kernel guarantees that much space
    }
    const ssize_t count = ::write(fd_, left.data(), left.size());
    if (count == 0 || (count < 0 && errno != EINTR)) return done;
    if (count > 0) done += static_cast<std::size_t>(count);
  }
  return done;
}

/// Writes `text` now, or its rest with the next lines; false when nothing could be written.
bool LogSink::try_write(std::string_view text) {
  if (!partial_line_.empty()) partial_line_.erase(0, write_some(partial_line_));
  if (!partial_line_.empty()) return false;
  const std::size_t done = write_some(text);
  if (done > 0) partial_line_ = text.substr(done);
  return done > 0;
}

std::string LogSink::with_priority(LogLevel level, std::string_view line) const {
  return std::string(is_journal_ ? journal_prefix(level) : "").append(line);
}

void LogSink::write_line(std::string_view line, LogLevel level) {
  const std::lock_guard lock(mutex_);
  std::string text = with_priority(level, line);
  // In one write with the line: otherwise a notice might fit where no line does, again and again.
  if (unreported_ > 0) text.insert(0, with_priority(LogLevel::warn, notice_(unreported_)));
  const bool begun = try_write(text);
  unreported_ = begun ? 0 : unreported_ + 1;
  if (!begun) dropped_.fetch_add(1, std::memory_order_relaxed);
}

void LogSink::flush() {
  const std::lock_guard lock(mutex_);
  flush_locked();
}

void LogSink::flush_locked() {
  if (unreported_ > 0) {
    if (try_write(with_priority(LogLevel::warn, notice_(unreported_)))) unreported_ = 0;
  } else if (!partial_line_.empty()) {
    partial_line_.erase(0, write_some(partial_line_));
  }
}

Result<void> LogSink::open(const std::string& file) {
  const int fd = file.empty() ? -1 : open_file(file);
  if (!file.empty() && fd < 0) return fail(Errc::internal, cannot_open(file, errno));
  const std::lock_guard lock(mutex_);
  flush_locked();
  partial_line_.clear();
  if (owns_fd_) ::close(fd_);
  file_ = file;
  fd_ = fd;
  owns_fd_ = fd >= 0;
  poll_first_ = false;
  if (fd < 0) use_stderr();
  is_journal_ = is_journal(fd_);
  return {};
}

Result<void> LogSink::reopen() {
  std::string file;
  {
    const std::lock_guard lock(mutex_);
    file = file_;
  }
  if (file.empty()) return {};
  return open(file);
}

}  // namespace p2p
