// LogSink: writes log lines to stderr or a file, without ever blocking. If the reader stalls (full pipe,
// stopped terminal) or the disk is full, lines are dropped, counted and reported.
//
// A pipe or terminal is reopened for this: non-blocking mode belongs to the open file description, which may
// be shared with the shell that started the node.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>

#include "base/log/log_line.hpp"
#include "base/result.hpp"

namespace p2p {

class LogSink {
 public:
  /// Formats the line that reports how many lines are missing.
  using Notice = std::function<std::string(std::uint64_t dropped)>;

  /// Writes to `file`, or to stderr when it is empty. Throws std::runtime_error when the file cannot be
  /// opened.
  LogSink(const std::string& file, Notice notice);
  LogSink(const LogSink&) = delete;
  LogSink& operator=(const LogSink&) = delete;
  ~LogSink();

  /// Writes one line, including its line feed, in one write, so that lines of several threads or processes do
  /// not mix. In systemd's journal, `level` becomes its priority.
  void write_line(std::string_view line, LogLevel level = LogLevel::info);
  /// Writes what is pending, if possible now: the rest of a line, and the number of dropped ones.
  void flush();
  /// Continues in `file`, or in stderr when it is empty. On failure the old file is kept.
  [[nodiscard]] Result<void> open(const std::string& file);
  /// Opens the file by its name again, after it was moved away. On failure the old one is kept.
  [[nodiscard]] Result<void> reopen();

  [[nodiscard]] bool writes_to_journal() const noexcept { return is_journal_; }
  /// Lines dropped since the start.
  [[nodiscard]] std::uint64_t dropped() const noexcept { return dropped_.load(std::memory_order_relaxed); }

 private:
  [[nodiscard]] bool try_write(std::string_view text);
  [[nodiscard]] std::string with_priority(LogLevel level, std::string_view line) const;
  void flush_locked();
  [[nodiscard]] std::size_t write_some(std::string_view text);
  void use_stderr();

  const Notice notice_;
  std::mutex mutex_;  // guards all below
  std::string file_;
  int fd_ = -1;
  bool owns_fd_ = false;      // close it at the end
  bool poll_first_ = false;   // it could not be reopened: poll before each write
  std::string partial_line_;  // of a line that was written in part
  std::uint64_t unreported_ = 0;
  std::atomic<std::uint64_t> dropped_{0};
  std::atomic<bool> is_journal_{false};
};

}  // namespace p2p
