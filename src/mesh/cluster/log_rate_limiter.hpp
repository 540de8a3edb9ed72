// Limits log lines that other nodes cause, so that they cannot fill the disk. LogRateLimiter: a number of
// lines of each kind per minute; those above it are counted and summarised after the minute. CountedWarning:
// one line per minute about a counter.
//
// No clock: the time is an argument. Threads: one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "gossip/action.hpp"

namespace p2p {

class LogRateLimiter {
 public:
  /// Lines per kind and minute. A higher value shows more when a large cluster restarts, and needs more disk
  /// space.
  static constexpr std::size_t max_lines = 100;
  static constexpr gossip::TimePoint window = 60 * gossip::seconds_us;
  static constexpr std::size_t kinds = 16;

  enum class Decision : std::uint8_t {
    write,
    write_last,  ///< write it, and that further ones are suppressed
    suppress,
  };

  [[nodiscard]] Decision next(std::size_t kind, gossip::TimePoint now) {
    Lines& lines = lines_.at(kind);
    if (lines.written == 0) lines.since = now;
    if (lines.written >= max_lines) {
      ++lines.suppressed;
      return Decision::suppress;
    }
    return ++lines.written == max_lines ? Decision::write_last : Decision::write;
  }

  /// The number of suppressed lines in the last minute of `kind`; reported once per minute.
  [[nodiscard]] std::size_t take_suppressed(std::size_t kind, gossip::TimePoint now) {
    Lines& lines = lines_.at(kind);
    if (lines.written == 0 || now - lines.since < window) return 0;
    const std::size_t counted = lines.suppressed;
    lines = {};
    return counted;
  }

 private:
  struct Lines {
    gossip::TimePoint since = 0;
    std::size_t written = 0, suppressed = 0;
  };
  std::array<Lines, kinds> lines_;
};

/// When to log a counter that others can increase: at most once a minute.
class CountedWarning {
 public:
  static constexpr gossip::TimePoint min_interval = 60 * gossip::seconds_us;

  /// By how much `count` has grown since the last line; 0 when no line is due.
  [[nodiscard]] std::uint64_t take(std::uint64_t count, gossip::TimePoint now) {
    if (count == logged_ || (logged_ != 0 && now - logged_at_ < min_interval)) return 0;
    logged_at_ = now;
    return count - std::exchange(logged_, count);
  }

 private:
  std::uint64_t logged_ = 0;
  gossip::TimePoint logged_at_ = 0;
};

}  // namespace p2p
