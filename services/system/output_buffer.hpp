// OutputBuffer: the output of a job's command, kept until it has been read. stdout and stderr share one sequence of
// offsets, so a reader that lost its connection resumes at the offset that it has. Bytes are stored in chunks of whole
// lines; a line becomes readable when it is complete.
//
// When too much is unread, the command waits for the reader. Without a reader it waits for `grace_ms`, which covers a
// lost connection or a restart of the job's node. Then it continues, and the oldest output is dropped, which the next
// reader sees as a gap in the offsets.
//
// Threads: any.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "command.hpp"

namespace system_service {

struct OutputChunk {
  std::uint64_t offset = 0;
  bool is_stderr = false;
  bool continues = false;  ///< it is part of a line longer than `max_line_bytes`, and the rest follows
  std::size_t size = 0;
};

class OutputBuffer final : public CommandSink {
 public:
  /// Memory for each command. What is not unread is kept for a reader that asks again after a crash.
  static constexpr std::size_t max_bytes = std::size_t{14} << 20;
  /// Twice a reader's window, so that the responses to one window can offer the next.
  static constexpr std::size_t max_unread_bytes = std::size_t{6} << 20;
  static constexpr std::size_t max_line_bytes = std::size_t{1} << 20;  ///< longer lines take several chunks
  /// As long as the job's node waits for this one after a restart.
  static constexpr std::int64_t default_grace_ms = 60'000;

  explicit OutputBuffer(std::int64_t grace_ms = default_grace_ms);

  /// The arguments of a read that would return at once, and where it would end.
  struct Offer {
    std::uint64_t after = 0, max = 0, next = 0;
  };
  struct Part {
    std::vector<Offer> ahead;  ///< consecutive, from `next`; all parts agree on where offers end
    std::vector<OutputChunk> chunks;
    std::string bytes;       ///< of all chunks
    std::uint64_t next = 0;  ///< the offset at which to continue
    bool is_end = false;     ///< the command has ended, and there is no further output
  };
  /// The output from offset `after`, or from the oldest that is kept: about `max` bytes, and at least one line unless
  /// `max` is 0.
  [[nodiscard]] Part read(std::uint64_t after, std::size_t max);

  struct LinePosition {
    std::uint64_t offset = 0;
    std::uint64_t lines = 0;  ///< before it; a chunk without a final line end counts as one more
  };
  /// Where the output continues after `lines` lines. The result has more lines if those were dropped.
  [[nodiscard]] LinePosition after_lines(std::uint64_t lines) const;

  /// Calls `callback`, on any thread, whenever there is new output. A later reader replaces an earlier one. An empty
  /// `callback` removes `reader`, if it has not been replaced.
  void notify(const void* reader, std::function<void()> callback);
  /// Calls the reader's callback although there is no new output.
  void wake_reader() const;

  void write(bool is_stderr, std::string_view bytes) override;
  [[nodiscard]] bool has_room() override;
  /// The command has ended: a last line without a line end becomes readable.
  void finish();
  /// Frees the memory. Readers see a gap.
  void drop_all();

  [[nodiscard]] bool is_finished() const;
  [[nodiscard]] bool has_unread() const;
  [[nodiscard]] std::size_t bytes() const;

 private:
  struct Stored {
    OutputChunk chunk;
    std::string bytes;
    std::uint64_t lines_before = 0;
    std::uint64_t cost_before = 0;  // memory of all earlier chunks, dropped ones included
  };

  void add(bool is_stderr, std::string bytes, bool continues = false);
  [[nodiscard]] std::vector<Offer> offers(std::deque<Stored>::const_iterator from, std::uint64_t after) const;
  void split_long_line(bool is_stderr);
  [[nodiscard]] bool is_abandoned() const;
  [[nodiscard]] std::size_t stored_cost() const;

  const std::int64_t grace_ns_;
  mutable std::mutex mutex_;  // protects all that follows
  std::deque<Stored> chunks_;
  std::array<std::string, 2> unfinished_;              // the last lines of stdout and stderr
  std::uint64_t end_ = 0, lines_ = 0, cost_ = 0;       // totals since the start
  std::uint64_t read_end_ = 0, cost_at_read_end_ = 0;  // how far the reader has come
  bool is_finished_ = false;
  const void* reader_ = nullptr;
  std::int64_t alone_since_ns_;  // while there is no reader
  std::function<void()> callback_;
};

}  // namespace system_service
