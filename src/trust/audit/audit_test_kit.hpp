// For tests: an audit store on a disk that fails on request.
#pragma once

#include <atomic>
#include <memory>

#include "audit/audit_store.hpp"
#include "state/state_test_kit.hpp"

namespace p2p::test_state {

/// How the disk behaves; shared with the store that simulates it.
struct Disk {
  std::atomic<bool> full{false};  // append writes only a part and fails
  std::atomic<bool> sync_fails{false};
  std::atomic<bool> cut_fails{false};
  std::atomic<int> syncs{0};
  std::atomic<std::uint64_t> room{DiskSpace::unlimited}, available{DiskSpace::unlimited};
  static constexpr std::uint64_t reserve = 64 << 10;
};

class FailingStore final : public AuditStore {
 public:
  FailingStore(std::unique_ptr<AuditStore> real, std::shared_ptr<Disk> disk)
      : real_(std::move(real)), disk_(std::move(disk)) {}

  [[nodiscard]] Result<void> append(std::string_view bytes) override {
    if (!disk_->full) return real_->append(bytes);
    if (auto part = real_->append(bytes.substr(0, bytes.size() / 2)); !part) return part;
    return fail(Errc::unavailable, "No space left on device", Value{{"reason", "disk_full"}});
  }
  [[nodiscard]] AuditRoom make_room(std::uint64_t) override {
    return {disk_->room, Disk::reserve, {.available = disk_->available}};
  }
  [[nodiscard]] Result<void> sync() override {
    ++disk_->syncs;
    if (disk_->sync_fails) return fail(Errc::unavailable, "Input/output error");
    return real_->sync();
  }
  [[nodiscard]] Result<void> truncate(std::uint64_t size) override {
    if (disk_->cut_fails) return fail(Errc::unavailable, "Read-only file system");
    return real_->truncate(size);
  }
  [[nodiscard]] Result<void> rotate(std::string_view date) override { return real_->rotate(date); }
  [[nodiscard]] Result<bool> reopen_if_moved() override { return real_->reopen_if_moved(); }
  [[nodiscard]] std::uint64_t size() const override { return real_->size(); }

 private:
  std::unique_ptr<AuditStore> real_;
  std::shared_ptr<Disk> disk_;
};

}  // namespace p2p::test_state
