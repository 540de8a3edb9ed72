// DiskWatch: keeps a node's spare files for a full disk, and reports a disk that is full, low on space, or that audit
// records would fill within a week.
//
// Threads: the main loop; the disk is used on the pool.
#pragma once

#include <memory>
#include <vector>

#include "audit/log_growth.hpp"
#include "feature/feature.hpp"
#include "records/audit/audit_copies.hpp"
#include "state/disk_space.hpp"

namespace p2p {

class DiskWatch {
 public:
  DiskWatch(NodeContext& node, const AuditCopies& copies) : node_(node), copies_(copies) { tick(); }

  /// Call it once a second.
  void tick();
  void add_problems(std::vector<FeatureProblem>& problems) const;

 private:
  struct Disks {
    DiskSpace of_log{}, of_state{};
    std::uint64_t copied_bytes = 0;
  };

  [[nodiscard]] bool fills_within_a_week() const;

  NodeContext& node_;
  const AuditCopies& copies_;
  LogGrowth own_growth_, copied_growth_;
  Disks disks_;
  Instant look_at_{};
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
