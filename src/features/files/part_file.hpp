// PartFile: the hidden file, beside its target, into which a copy is written until it is verified. That of a large file
// has a name that the next copy finds, so that it can resume.
//
// Threads: one at a time. Lifetime: it removes the file unless `keep` was called.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "files/direct_writer.hpp"

namespace p2p {

/// Smaller files are sent again after an interruption, and leave nothing behind.
inline constexpr std::uint64_t min_resumed_file = std::uint64_t{1} << 20;

/// A hidden name that no other copy on this machine uses.
[[nodiscard]] std::string unique_part_name();

/// Appends to a file, and leaves a hole for each block of zeros.
[[nodiscard]] Result<void> append_with_holes(int fd, std::string_view bytes, std::string_view shown);

class PartFile {
 public:
  /// What an earlier copy to `name` has left. None when there is nothing, or it is in use or belongs to someone else.
  [[nodiscard]] static UniqueFd find(int folder, const std::string& name);
  /// The file of another copy to `name` by the same account, if that copy still holds its lock.
  [[nodiscard]] static UniqueFd find_in_use(int folder, const std::string& name);
  /// A copy that has lost its connection holds the lock until it notices. Waits for that, and subtracts the time from `budget`.
  /// Returns early when the file keeps growing, or `interrupt` is readable.
  static void wait_for_release(UniqueFd in_use, std::chrono::milliseconds& budget, int interrupt);
  /// Writing continues at `offset`, which is 0 unless `find` has found as much.
  [[nodiscard]] static Result<PartFile> open(int folder, const std::string& name, bool is_resumable,
                                             std::uint64_t offset, std::string shown);
  PartFile(PartFile&&) noexcept = default;
  PartFile& operator=(PartFile&&) = delete;
  ~PartFile();

  [[nodiscard]] Result<void> write(std::string_view bytes, bool is_sparse = false);
  /// Returns when all that `write` has taken is in the file. Nothing may be written afterwards.
  [[nodiscard]] Result<void> finish();
  /// Call it after `finish`, because a program cannot run while it is open for writing.
  [[nodiscard]] Result<void> reopen_for_reading();
  /// Leaves the file in place; call it after `finish`. The descriptor holds its lock.
  UniqueFd keep() { return std::move(file_); }

  [[nodiscard]] int fd() const noexcept { return file_.get(); }
  [[nodiscard]] int folder() const noexcept { return folder_.get(); }
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] std::uint64_t size() const noexcept { return size_; }
  [[nodiscard]] bool is_resumable() const noexcept { return is_resumable_; }

 private:
  PartFile() = default;

  UniqueFd folder_, file_;
  std::string name_, shown_;
  std::uint64_t size_ = 0;
  std::unique_ptr<DirectWriter> direct_;  // null until the file is large
  bool is_resumable_ = false;
};

}  // namespace p2p
