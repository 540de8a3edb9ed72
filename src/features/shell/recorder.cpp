#include "shell/recorder.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/json/json.hpp"
#include "state/disk_space.hpp"

namespace p2p {
namespace {

/// The number of bytes at the end of `text` that begin a character of UTF-8 without completing it.
std::size_t partial_character_size(std::string_view text) {
  for (std::size_t size = 1; size <= std::min<std::size_t>(3, text.size()); ++size) {
    const auto byte = static_cast<unsigned char>(text[text.size() - size]);
    if (byte < 0x80) return 0;
    if (byte >= 0xC0) return size < (byte >= 0xF0 ? 4U : byte >= 0xE0 ? 3U : 2U) ? size : 0;
  }
  return 0;
}

void append_cast_event(std::string& lines, double time, char code, std::string_view text) {
  lines += fmt::format("[{:.6f},\"{}\",", time, code);
  json::write_string(text, lines);
  lines += "]\n";
}

}  // namespace

Result<void> Recorder::start(TerminalSize size, const std::string& term, const std::string& title) {
  started_ = clock_.now();
  has_terminal_ = !term.empty();
  Value header{{"version", 2},
               {"width", size.columns},
               {"height", size.rows},
               {"timestamp", std::chrono::system_clock::to_time_t(clock_.wall())}};
  if (!title.empty()) header.set("title", title);
  if (has_terminal_) header.set("env", Value{{"TERM", term}});
  return append(json::dump(header) + '\n');
}

void Recorder::add_output(std::string_view bytes) {
  std::string text = std::exchange(partial_character_, {}).append(bytes);
  const std::size_t whole = text.size() - partial_character_size(text);
  partial_character_ = text.substr(whole);
  add_text(std::string_view(text).substr(0, whole));
}

void Recorder::add_text(std::string_view text) {
  if (text.empty()) return;
  std::string converted;
  if (!has_terminal_ && !is_full_)
    for (const char c : text) converted += c == '\n' ? std::string_view("\r\n") : std::string_view(&c, 1);
  if (!is_full_ && add_event('o', has_terminal_ ? text : converted, limit_)) return;
  gap_ += text.size();
  left_out_ += text.size();
}

void Recorder::add_resize(TerminalSize size) {
  // A failure sets `problem`.
  if (!is_full_) (void)add_event('r', fmt::format("{}x{}", size.columns, size.rows), limit_);
}

void Recorder::end(std::string reason) {
  add_text(std::exchange(partial_character_, {}));
  if (left_out_ > 0) reason += fmt::format("; {} bytes of output were not recorded", left_out_);
  // After a failure the marker is missing, which readers report.
  if (add_event('m', std::string(end_marker) + reason, limit_ + marker_room))
    (void)sync_file(file_.get(), "the recording");
  release_unused_blocks(file_.get());
}

bool Recorder::add_event(char code, std::string_view text, std::uint64_t limit) {
  const double time = seconds(clock_.now() - started_);
  std::string lines;
  if (gap_ > 0)
    append_cast_event(lines, time, 'm', fmt::format("{}{} bytes of output; {}", gap_marker, gap_, problem_));
  append_cast_event(lines, time, code, text);
  if (size_ + lines.size() > limit) {
    is_full_ = true;
    problem_ = fmt::format("the recording has reached its limit of {} MiB", limit_ >> 20);
    return false;
  }
  const Result<void> written = append(lines);
  if (written) gap_ = 0;
  if (!written) problem_ = written.error().message();
  return written.has_value();
}

Result<void> Recorder::append(std::string_view lines) {
  Result<void> written = write_all(file_.get(), lines, "the recording");
  if (written) size_ += lines.size();
  // Half a line must not be followed by other events.
  const auto size = static_cast<off_t>(size_);
  if (!written && (::ftruncate(file_.get(), size) != 0 || ::lseek(file_.get(), size, SEEK_SET) < 0))
    file_.reset();
  return written;
}

}  // namespace p2p
