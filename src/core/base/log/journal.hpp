// The priority of lines in systemd's journal, which reads it from a prefix such as "<3>" (sd-daemon(3)). Threads: any.
#pragma once

#include <string>
#include <string_view>

#include "base/log/log_line.hpp"

namespace p2p {

/// Whether `fd` is connected to the journal, as stderr of a unit is by default.
[[nodiscard]] bool is_journal(int fd);
/// The folder with the sockets of that journal; empty if `fd` is something else.
[[nodiscard]] std::string journal_folder(int fd);

[[nodiscard]] constexpr std::string_view journal_prefix(LogLevel level) noexcept {
  switch (level) {
    case LogLevel::error: return "<3>";
    case LogLevel::warn: return "<4>";
    case LogLevel::info: return "<6>";
    default: return "<7>";
  }
}

/// `text` with the prefix before each of its lines.
[[nodiscard]] std::string with_journal_prefix(LogLevel level, std::string_view text);

}  // namespace p2p
