// ConfirmedMark: the number of a store's last durable commit, in a file outside its database. SQLite takes a damaged or missing
// write-ahead log for a shorter one, so only this mark can tell that commits are gone.
//
//  1. Commit 20 is synced to the log. Then the mark is set to 20, without a sync, and the write is confirmed.
//  2. Within a second, `sync` makes the mark durable.
//  3. The power fails, and the log is damaged at commit 5. The database opens at commit 4, which is behind its mark.
//
// The mark is never ahead of an intact database. It may be behind it, so a power cut hides the loss of the last second's commits.
//
// Threads: one at a time; all calls block. Several processes may share the file.
#pragma once

#include <cstdint>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

class ConfirmedMark {
 public:
  /// Reads the file, if there is one.
  explicit ConfirmedMark(std::string path);

  /// 0 if the file is missing or damaged.
  [[nodiscard]] std::uint64_t number() const { return number_; }
  /// A lower number is durable at once. `sync` repeats a write that has failed, and reports it.
  void set(std::uint64_t number);
  [[nodiscard]] Result<void> sync();

 private:
  [[nodiscard]] Result<void> write();

  std::string path_;
  UniqueFd file_;
  std::uint64_t number_ = 0;
  bool is_synced_ = true, is_written_ = true;
};

}  // namespace p2p
