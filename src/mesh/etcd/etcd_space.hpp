// EtcdSpace: keeps old revisions from filling etcd, and makes room after its alarm NOSPACE.
//
// Threads: the loop's. Lifetime: it is destroyed together with `client`.
#pragma once

#include <cstdint>

#include "etcd/etcd_client.hpp"
#include "etcd/store_plan.hpp"

namespace p2p {

class EtcdSpace {
 public:
  explicit EtcdSpace(EtcdClient& client) : client_(client) {}

  /// On the writer: drops old revisions when that is due. etcd reuses their room, so its file stops growing.
  void compact(const EtcdStatus& status);
  /// On each member, during the alarm: shrinks its file and ends the alarm, which etcd raises again if it is still full.
  void reclaim(const EtcdStatus& status, Instant now);
  /// etcd keeps its last 5,000 changes in memory, whatever their size. Empty ones after a large one bound their average.
  void pad_log(std::size_t bytes_of_change);

 private:
  void end_alarms();

  EtcdClient& client_;
  CompactionSchedule schedule_;
  Instant reclaim_at_{};
};

}  // namespace p2p
