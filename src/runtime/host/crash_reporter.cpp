#include "host/crash_reporter.hpp"

#include <ranges>
#include <utility>

#include "base/log/log_line.hpp"
#include "base/secrets/known_secrets.hpp"
#include "base/text/readable_output.hpp"

namespace p2p {
namespace {

/// Masks twice, because a colour code may divide a secret, and a secret may contain one.
/// A text of the size at which the SDKs cut a message may end within a secret.
std::string masked_crash_text(std::string_view text) {
  if (text.size() >= CrashReporter::cut_message_bytes)
    return masked_cut_text(without_terminal_codes(masked_cut_text(text)));
  return masked_text(without_terminal_codes(masked_text(std::string(text))));
}

std::string shortened_crash_line(std::string_view line, std::size_t most) {
  if (line.size() <= most) return std::string(line);
  while (most > 0 && (line[most] & 0xc0) == 0x80) --most;  // within a character
  return std::string(line.substr(0, most)) + "...";
}

std::string printable_crash_line(std::string_view line, std::size_t most) {
  return shortened_crash_line(escape_control(with_expanded_tabs(line)), most);
}

}  // namespace

void CrashReporter::add_output(std::string_view text) {
  if (!watch_ || is_done_) return;
  const std::string masked = masked_crash_text(text);
  for (const auto part : std::views::split(masked, '\n')) {
    std::string_view line(part);
    line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
    if (line.empty()) continue;
    if (lines_.size() == max_lines) lines_.pop_front();
    lines_.push_back(shortened_crash_line(line, max_line_bytes));
  }
}

void CrashReporter::use_excerpt(std::string_view text) {
  if (text.empty()) return;
  lines_.clear();
  add_output(text);
}

void CrashReporter::report(std::string_view reason, ProcessExit exit) {
  if (!watch_ || std::exchange(is_done_, true) || !watch_->on_crash) return;
  ProcessCrash crash{.folder = folder_,
                     .package = watch_->package_of(folder_, content_),
                     .reason = printable_crash_line(masked_crash_text(reason), max_reason_bytes),
                     .was_starting = is_starting_,
                     .is_out_of_memory = is_out_of_memory_,
                     .exit = exit};
  for (const std::string& line : std::exchange(lines_, {}))
    crash.last_lines.push_back(printable_crash_line(line, max_line_bytes));
  watch_->on_crash(std::move(crash));
}

}  // namespace p2p
