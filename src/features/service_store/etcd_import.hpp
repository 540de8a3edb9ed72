// EtcdImport: copies a store's database into etcd in batches, replacing what is there. The store may change meanwhile: each
// further pass copies only the differences, and a pass without concurrent writes completes the import.
//
// Threads: the main loop. Lifetime: a pass keeps it alive. Limits: it holds all keys and versions in memory.
#pragma once

#include <deque>

#include "database/store_databases.hpp"
#include "service_store/etcd_keys.hpp"

namespace p2p {

class EtcdImport : public std::enable_shared_from_this<EtcdImport> {
 public:
  EtcdImport(EtcdKeys keys, StoreDatabases& databases) : keys_(std::move(keys)), databases_(databases) {}

  /// One at a time. After a failure, the next starts from the beginning.
  void pass(ControlStore::Written done);
  /// Whether etcd has the store as it is now.
  [[nodiscard]] bool is_complete() const;

 private:
  void read_page();
  void take_page(Result<StorePage> page);
  void continue_pass();
  void send(const StoreCommit& commit, bool is_complete, Job then);
  void end_pass(const Result<void>& result);

  const EtcdKeys keys_;
  StoreDatabases& databases_;
  ControlStore::Written done_;
  EtcdHead head_;  // without a revision until etcd has been emptied
  std::map<std::string, std::string> seen_,
      unseen_;  // the versions in etcd, by whether this pass has met their keys
  std::deque<StoreRow> unsent_;
  StoreState first_state_, last_state_;  // of this pass
  bool has_read_all_ = false;
};

}  // namespace p2p
