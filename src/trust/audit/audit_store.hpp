// AuditStore: the storage of the audit log, as an interface, so that tests can simulate disk failures.
// AuditFile is the real one.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "state/disk_space.hpp"

namespace p2p {

/// What can be appended to a log even if another program fills the disk meanwhile.
struct AuditRoom {
  std::uint64_t bytes = DiskSpace::unlimited;
  std::uint64_t reserve = 0;  ///< how many of them should stay unused
  DiskSpace disk{};
};

class AuditStore {
 public:
  AuditStore() = default;
  AuditStore(const AuditStore&) = delete;
  AuditStore& operator=(const AuditStore&) = delete;
  virtual ~AuditStore() = default;

  /// Appends. After a failure part of `bytes` may have been written; `truncate` removes it.
  [[nodiscard]] virtual Result<void> append(std::string_view bytes) = 0;
  /// Allocates `bytes` and the reserve beyond the end of the file, as far as the disk allows.
  [[nodiscard]] virtual AuditRoom make_room(std::uint64_t /*bytes*/) { return {}; }
  /// Flushes appended data to the disk.
  [[nodiscard]] virtual Result<void> sync() = 0;
  /// Reopens the file and shortens it to `size` bytes.
  [[nodiscard]] virtual Result<void> truncate(std::uint64_t size) = 0;
  /// Renames the file, adding `date`, and continues with an empty one. On a full disk it changes nothing.
  [[nodiscard]] virtual Result<void> rotate(std::string_view date) = 0;
  /// Whether another program has moved, deleted or shortened the file.
  [[nodiscard]] virtual bool is_displaced() const { return false; }
  /// Continues with a new file if the current one was moved away or emptied; true when it was.
  [[nodiscard]] virtual Result<bool> reopen_if_moved() = 0;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
};

class AuditFile final : public AuditStore {
 public:
  /// Creates the file if it is missing. unavailable when others have access to it or another process writes
  /// to it.
  [[nodiscard]] static Result<std::unique_ptr<AuditFile>> open(std::filesystem::path path);

  [[nodiscard]] Result<void> append(std::string_view bytes) override;
  [[nodiscard]] AuditRoom make_room(std::uint64_t bytes) override;
  [[nodiscard]] Result<void> sync() override;
  [[nodiscard]] Result<void> truncate(std::uint64_t size) override;
  [[nodiscard]] Result<void> rotate(std::string_view date) override;
  [[nodiscard]] bool is_displaced() const override;
  [[nodiscard]] Result<bool> reopen_if_moved() override;
  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  explicit AuditFile(std::filesystem::path path) : path_(std::move(path)) {}
  [[nodiscard]] Result<void> reopen();

  std::filesystem::path path_;
  UniqueFd file_;
  std::uint64_t size_ = 0;
  std::uint64_t allocated_ = 0;  // up to where the file is known to have blocks
};

/// fsync of the directory that holds `path`, so that a new or changed name is durable.
[[nodiscard]] Result<void> sync_parent(const std::filesystem::path& path);

/// An unused name next to `path`: "audit-<suffix>-0001.jsonl" for "audit.jsonl".
[[nodiscard]] std::filesystem::path unused_name(const std::filesystem::path& path, std::string_view suffix);

}  // namespace p2p
