// InputSource: the standard input of `run --stdin`, which each node reads at its own pace.
//
// A regular file is read in place. Anything else is copied into a buffer by a thread, and what all nodes have read is
// freed. The buffer is in memory and holds 4 MiB, so the slowest node sets the pace. With batches, later nodes need the
// input again, so the buffer is an unnamed file in $TMPDIR or /var/tmp.
//
// Threads: any.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

class InputSource {
 public:
  InputSource() = default;
  InputSource(const InputSource&) = delete;
  InputSource& operator=(const InputSource&) = delete;
  ~InputSource() { stop(); }

  /// Reads nothing yet.
  [[nodiscard]] Result<void> open(bool has_batches);
  /// `on_end` runs on another thread when a pipe has ended. Readers get that end only after `confirm_end`.
  void start(const std::vector<std::string>& readers, std::function<void()> on_end);
  void confirm_end();
  /// The reader's next bytes; empty at the end. Blocks. cancelled after `remove` and `stop`.
  [[nodiscard]] Result<std::string> read(const std::string& reader);
  void remove(const std::string& reader);
  void stop();
  /// Readable after `stop`.
  [[nodiscard]] int stopped() const noexcept { return stopped_.get(); }

 private:
  void fill(const std::function<void()>& on_end);
  [[nodiscard]] Result<bool> copy_piece(std::string& piece);
  [[nodiscard]] bool has_room() const;
  void free_read_bytes();

  UniqueFd buffer_, stopped_;  // no buffer: a regular file
  bool has_batches_ = false;
  std::mutex mutex_;  // protects what follows
  std::condition_variable changed_;
  std::map<std::string, std::uint64_t> positions_;
  std::uint64_t begin_ = 0, end_ = 0;
  bool is_complete_ = false;
  std::optional<Error> error_;
  std::jthread filler_;
};

}  // namespace p2p
