// AuditWriter: adds records to the hash chain, writes them to the store and rotates the file. After a disk
// failure it returns to the last synced state, so that the next attempt continues the chain.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "audit/audit_resume.hpp"
#include "audit/audit_store.hpp"
#include "base/result.hpp"

namespace p2p {

class AuditWriter {
 public:
  /// A file is rotated when it reaches `file_bytes` and when the day (UTC) changes.
  AuditWriter(std::unique_ptr<AuditStore> store, AuditLink link, std::string date, std::uint64_t file_bytes);

  /// Writes these records (audit_body), all or none. After a failure everything since the last `sync` is
  /// removed. `date` is today's.
  [[nodiscard]] Result<void> write(std::span<const std::string> bodies, std::string_view date);

  /// Flushes to the disk. After a failure everything since the last `sync` is removed.
  [[nodiscard]] Result<void> sync();

  /// AuditStore::reopen_if_moved, after syncing what was written; the chain continues.
  [[nodiscard]] Result<bool> reopen_if_moved();

  [[nodiscard]] const AuditLink& link() const noexcept { return link_; }
  /// The last record that is on disk.
  [[nodiscard]] const AuditLink& synced_link() const noexcept { return synced_link_; }
  [[nodiscard]] bool is_displaced() const { return store_->is_displaced(); }
  [[nodiscard]] AuditRoom make_room(std::uint64_t bytes) { return store_->make_room(bytes); }
  /// The next write begins a new file.
  void end_file() noexcept { is_file_ended_ = true; }
  /// Of the file in use.
  [[nodiscard]] std::uint64_t size() const { return store_->size(); }
  [[nodiscard]] std::uint64_t rotations() const noexcept { return rotations_; }
  /// From the next write on.
  void set_file_bytes(std::uint64_t bytes) noexcept { file_bytes_ = bytes; }

 private:
  [[nodiscard]] Result<void> recover();
  [[nodiscard]] Result<void> rotate_if_due(std::string_view date);
  [[nodiscard]] Result<void> roll_back(Result<void> failure);

  std::unique_ptr<AuditStore> store_;
  AuditLink link_, synced_link_;
  std::uint64_t synced_size_;
  std::string date_;
  std::uint64_t file_bytes_, rotations_ = 0;
  bool is_file_ended_ = false;
  bool damaged_ = false;  // the file may contain more than synced_size_
};

}  // namespace p2p
