// The client's end of the channels `backup` and `restore` (docs/protocol/channels.md), with a line of progress.
//
// Threads: one at a time. The calls block.
#pragma once

#include <optional>
#include <string>

#include "base/files/staged_file.hpp"
#include "channel/channel.hpp"
#include "cli/cli_context.hpp"

namespace p2p {

/// Where a backup is written. A regular file gets its name only when it is complete.
class ArchiveTarget {
 public:
  /// "-" is standard output.
  [[nodiscard]] static Result<ArchiveTarget> open(const std::string& path);
  /// Whether nothing has this name yet. What becomes of a stream is unknown, so it never counts as new.
  [[nodiscard]] static bool is_new(const std::string& path);

  [[nodiscard]] Result<void> write(std::string_view bytes, int interrupt);
  [[nodiscard]] Result<void> complete();

 private:
  std::string path_;
  std::optional<StagedFile> staged_;
  UniqueFd device_;  // or a named pipe
};

class ArchiveStream {
 public:
  ArchiveStream(CliContext& cli, Channel& channel, int interrupt);
  ArchiveStream(const ArchiveStream&) = delete;
  ArchiveStream& operator=(const ArchiveStream&) = delete;
  ~ArchiveStream() { clear_progress(); }

  /// Both return the members of the node's message `done`, and a list of its `warnings`, which have been printed.
  [[nodiscard]] Result<Value> download(ArchiveTarget& target);
  [[nodiscard]] Result<Value> upload(int file, const std::string& path);

  /// Whether the whole archive has been written or sent.
  [[nodiscard]] bool is_complete() const { return is_complete_; }

 private:
  [[nodiscard]] Result<void> take(const ChannelFrame& frame);
  [[nodiscard]] Result<void> take_arrived();
  [[nodiscard]] Result<void> send_file(int file, const std::string& path);
  void count(std::size_t bytes);
  void show_progress(const std::string& text);
  void clear_progress();

  CliContext& cli_;
  Channel& channel_;
  const int interrupt_;
  std::uint64_t bytes_ = 0, expected_bytes_ = 0;
  Instant shown_at_{};
  bool is_complete_ = false, shows_progress_ = false;
  Value warnings_ = Value::array();
  std::optional<Value> done_;
};

}  // namespace p2p
