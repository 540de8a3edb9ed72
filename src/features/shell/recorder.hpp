// Recorder: writes the output of a shell to a file as asciicast v2: a line of JSON as the header, and one for each event.
//
// Output that does not fit on the disk, or into `max_size`, is left out. A marker event says how much, and recording
// resumes when there is room again. The last event is a marker that begins with `end_marker`, so a file without it is
// known to be incomplete.
//
// Threads: one at a time. The calls block.
#pragma once

#include <cstdint>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

struct TerminalSize {
  std::uint16_t columns = 80, rows = 24;
  friend bool operator==(const TerminalSize&, const TerminalSize&) = default;
};

class Recorder {
 public:
  /// Of one file. Replaying it needs as much memory.
  static constexpr std::uint64_t max_size = std::uint64_t{64} << 20;
  /// The last markers may exceed the size by this much.
  static constexpr std::uint64_t marker_room = 4096;
  static constexpr std::string_view end_marker = "end: ", gap_marker = "not recorded: ";

  Recorder(UniqueFd file, const Clock& clock, std::uint64_t limit = max_size)
      : file_(std::move(file)), clock_(clock), limit_(limit) {}

  /// `term` is empty without a terminal. Line feeds are then recorded as a terminal would have sent them.
  [[nodiscard]] Result<void> start(TerminalSize size, const std::string& term, const std::string& title = {});
  void add_output(std::string_view bytes);
  void add_resize(TerminalSize size);
  /// Syncs the file. `reason`: "exit status 0".
  void end(std::string reason);
  /// Why output was left out most recently; empty when none was.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  void add_text(std::string_view text);
  [[nodiscard]] bool add_event(char code, std::string_view text, std::uint64_t limit);
  [[nodiscard]] Result<void> append(std::string_view lines);

  UniqueFd file_;
  const Clock& clock_;
  const std::uint64_t limit_;
  Instant started_{};
  std::uint64_t size_ = 0, gap_ = 0, left_out_ = 0;  // gap_: left out since the last event
  std::string partial_character_, problem_;
  bool has_terminal_ = true, is_full_ = false;
};

}  // namespace p2p
