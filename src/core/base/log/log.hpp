// Log: the node's log. A line is `HH:MM:SS | LEVEL | logger | message` in local time, or one JSON object with
// `--log-format json`. Control characters are escaped, and messages are cut at 16 KiB.
//
//   log.info("Registry", "{} public methods of {} services", methods, services);
//
// The level is checked before anything is formatted, so a disabled line costs one load. Identical warnings of
// a logger are written once per minute (LogDeduplicator). Lines are also kept for GET /logs (LogRing), even
// if the reader of stderr stalls (LogSink).
//
// Threads: any.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/log/log_line.hpp"
#include "base/log/log_ring.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class ServiceJournal;
struct LogField;  // <p2p/detail/runtime.hpp>

/// While it lives, log lines of this thread belong to the given request.
class LogScope {
 public:
  explicit LogScope(const LogTrace& trace) noexcept : before_(std::exchange(current_, trace)) {}
  LogScope(const LogScope&) = delete;
  LogScope& operator=(const LogScope&) = delete;
  ~LogScope() { current_ = before_; }

  [[nodiscard]] static const LogTrace& current() noexcept { return current_; }

 private:
  static inline constinit thread_local LogTrace current_{};
  LogTrace before_;
};

class Log {
 public:
  enum class Format { text, json };

  /// Writes to `file`, or to stderr when it is empty. Throws std::runtime_error when the file cannot be
  /// opened. `clock` must outlive the log; null: the system clock. The last `ring_lines` lines are kept for
  /// GET /logs.
  explicit Log(LogLevel level = LogLevel::info, Format format = Format::text, const std::string& file = {},
               const Clock* clock = nullptr, std::size_t ring_lines = 10'000);
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;
  virtual ~Log();

  [[nodiscard]] bool enabled(LogLevel level) const noexcept {
    return static_cast<int>(level) >= level_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] LogLevel level() const noexcept {
    return static_cast<LogLevel>(level_.load(std::memory_order_relaxed));
  }
  void set_level(LogLevel level) noexcept {
    level_.store(static_cast<int>(level), std::memory_order_relaxed);
  }
  /// The member `node` of JSON lines. Call once, when the id is known. From then on, the lines of services go to
  /// systemd's journal with fields, if stderr is connected to it.
  void set_node(std::string node);

  /// Opens `file` (stderr when it is empty) and continues there, even if it is the same name, whose file may
  /// have been moved away. On failure the log continues in the old file.
  [[nodiscard]] Result<void> reopen(const std::string& file);

  /// Writes a line whatever its level; check `enabled` before.
  void write(LogLevel level, std::string_view logger, std::string_view message) {
    write_line(level, logger, message, nullptr, 0);
  }
  /// Writes a line that another process has logged; identical ones are not combined.
  void write_unfiltered(LogLevel level, std::string_view logger, std::string_view message);
  virtual void write_line(LogLevel level, std::string_view logger, std::string_view message,
                          const LogField* fields, std::size_t count);

  template <class... A>
  void debug(std::string_view logger, fmt::format_string<A...> text, A&&... values) {
    if (enabled(LogLevel::debug)) format(LogLevel::debug, logger, text, fmt::make_format_args(values...));
  }
  template <class... A>
  void info(std::string_view logger, fmt::format_string<A...> text, A&&... values) {
    if (enabled(LogLevel::info)) format(LogLevel::info, logger, text, fmt::make_format_args(values...));
  }
  template <class... A>
  void warn(std::string_view logger, fmt::format_string<A...> text, A&&... values) {
    if (enabled(LogLevel::warn)) format(LogLevel::warn, logger, text, fmt::make_format_args(values...));
  }
  template <class... A>
  void error(std::string_view logger, fmt::format_string<A...> text, A&&... values) {
    if (enabled(LogLevel::error)) format(LogLevel::error, logger, text, fmt::make_format_args(values...));
  }

  /// From now on, lines have `***` in place of this secret.
  void hide_secret(std::string_view secret);
  /// The same for another text that users may see.
  [[nodiscard]] std::string masked(std::string text) const;

  /// Call regularly: reports combined and dropped lines even when nothing else is logged.
  void tick();

  [[nodiscard]] LogRing& ring() noexcept { return ring_; }
  /// When this log was created, in milliseconds since 1970. It tells its lines from those of earlier starts.
  [[nodiscard]] std::uint64_t run() const noexcept;
  /// Null unless lines go to the journal.
  [[nodiscard]] const ServiceJournal* service_journal() const noexcept;
  /// Lines that could not be written to stderr or the file.
  [[nodiscard]] std::uint64_t dropped() const noexcept;

 private:
  void format(LogLevel level, std::string_view logger, fmt::string_view text, fmt::format_args values);
  [[nodiscard]] LogLine make_line(LogLevel level, std::string_view logger, std::string_view message) const;
  void emit(LogLine line);
  void write_summaries(WallTime now);
  [[nodiscard]] std::string format_line(const LogLine& line) const;

  struct Output;
  std::atomic<int> level_;
  const Format format_;
  const Clock& clock_;
  LogRing ring_;
  std::atomic<const std::string*> node_{nullptr};
  std::unique_ptr<Output> output_;
};

}  // namespace p2p
