// The folder with a node's recordings, one file ID.cast for each shell. A shell's task holds a lock on its file, which
// shows that it is still running, also to a node that has restarted.
//
// Threads: any. The calls block.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "model/caller.hpp"

namespace p2p {

struct RecordingLimits {
  std::chrono::days age{90};                    ///< since the end of the shell
  std::uint64_t size = std::uint64_t{1} << 30;  ///< of all files
  std::size_t count = 2000;                     ///< `backup` opens them all at once
};

struct RemovedRecording {
  std::string id, reason;
  bool has_failed = false;  ///< it is still there, and `reason` says why
};

/// Whether `id` can be the id of a shell, and so a part of a file's name.
[[nodiscard]] bool is_shell_id(std::string_view id);

class RecordingFiles {
 public:
  explicit RecordingFiles(std::filesystem::path folder) : folder_(std::move(folder)) {}

  /// An empty file, locked until the descriptor and its copies are closed.
  [[nodiscard]] Result<UniqueFd> create(const std::string& id) const;
  /// Marks the recording as that of a user whom a rule has admitted, in the file ID.owner.
  [[nodiscard]] Result<void> set_owner(const std::string& id, const Caller& user) const;
  [[nodiscard]] bool belongs_to(const std::string& id, const Caller& user) const;
  /// For reading; not_found when there is none.
  [[nodiscard]] Result<UniqueFd> open(const std::string& id) const;
  [[nodiscard]] bool is_running(const std::string& id) const;
  /// Why the shell ended; none when that was not recorded.
  [[nodiscard]] std::optional<std::string> end_of(const std::string& id) const;
  /// Removes the oldest recordings of shells that have ended, until the others are within the limits.
  [[nodiscard]] std::vector<RemovedRecording> prune(const RecordingLimits& limits, WallTime now) const;
  [[nodiscard]] std::filesystem::path path(const std::string& id) const { return folder_ / (id + ".cast"); }

 private:
  [[nodiscard]] std::filesystem::path owner_path(const std::string& id) const {
    return folder_ / (id + ".owner");
  }

  std::filesystem::path folder_;
};

}  // namespace p2p
