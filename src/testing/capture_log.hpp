// CaptureLog: a Log that keeps its lines for assertions instead of writing them.
//
// Threads: any.
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/log/log.hpp"

namespace p2p {

class CaptureLog final : public Log {
 public:
  explicit CaptureLog(LogLevel level = LogLevel::debug) : Log(level) {}

  void write_line(LogLevel level, std::string_view logger, std::string_view message, const LogField* fields,
                  std::size_t count) override;

  /// One string per line: "ERROR | Hosting | text", followed by its fields.
  [[nodiscard]] std::vector<std::string> lines() const;
  /// The number of lines that contain `text`.
  [[nodiscard]] std::size_t count(std::string_view text) const;
  [[nodiscard]] bool has(std::string_view text) const { return count(text) > 0; }
  /// All lines, for the message of a failed assertion.
  [[nodiscard]] std::string text() const;

 private:
  mutable std::mutex mutex_;  // guards lines_
  std::vector<std::string> lines_;
};

}  // namespace p2p
