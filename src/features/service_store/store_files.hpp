// StoreFiles: a coordinator's replicas of all stores' documents, in memory and in stores/SERVICE.json. Without etcd the writer's are the
// stores, and a standby copies them. With etcd they follow its records, for backups and for the time after it. A store is never
// removed, only emptied. The document of a converted store is a marker.
//
// Threads: the main loop; files are written on the pool, one at a time.
#pragma once

#include <map>
#include <set>

#include "database/store_folder.hpp"
#include "feature/feature.hpp"
#include "fleet/writer_run.hpp"
#include "service_store/store_replica.hpp"

namespace p2p {

class StoreFiles {
 public:
  using Replicas = std::map<std::string, StoreReplica, std::less<>>;

  explicit StoreFiles(ClusterContext& node);
  /// These two block. The second is for local mode, where the directory's lock orders the nodes. It gives no results
  /// if the store has been converted.
  [[nodiscard]] static Result<Replicas> read_all(const StateDir& state);
  [[nodiscard]] static Result<StoreRound> update(const StateDir& state,
                                                 std::span<const StoreRequest> requests);

  /// On a cluster's coordinator, before the loop runs.
  [[nodiscard]] Result<void> load(const StoreStates& databases);
  void tick();
  /// On the writer, these are the committed stores.
  [[nodiscard]] const Replicas& current();
  [[nodiscard]] const Replicas& replicas() const { return replicas_; }
  /// On the writer, unless `is_committing`. `keys` have been written, as for StoreReplica::record. Without a text it confirms that this node is
  /// still the writer.
  void commit(const std::string& name, std::optional<std::string> text, std::span<const std::string> keys,
              ControlStore::Written done);
  /// Whether the store's document is the marker of a database: in etcd if that has the document, otherwise in this node's file.
  [[nodiscard]] bool is_converted(const std::string& name) const;
  [[nodiscard]] std::vector<std::string> converted() const;
  /// Call it once this node has the store's database on disk. Until then it keeps its last document, which may be its only replica.
  void mark_converted(const std::string& name);
  [[nodiscard]] bool is_committing() const { return commit_.has_value(); }
  /// For some seconds after a restore, until the standby has handed over its newer replicas.
  [[nodiscard]] bool awaits_standby() const {
    return (unfinished_fallbacks_ > 0 || node_.clock.now() < awaits_standby_until_) && has_standby();
  }
  /// A database is replaced with its snapshot, and so loses commits that a standby may still have.
  void begin_fallback();
  void end_fallback();
  /// For StoreFollower on the writer: a merge is under way; the standby's databases have nothing newer.
  void await_standby_longer();
  void note_databases_merged() { are_databases_merged_ = true; }
  /// On a standby, which may not have any yet.
  [[nodiscard]] bool writer_has_databases() const { return writer_has_databases_; }
  /// Whether removing an absent key is a change. The writer cannot always know that it has gone back in time:
  ///
  /// 1. The writer loses a store's files, or its disk is set back to a snapshot. The standby still has the key.
  /// 2. A service deletes the key, which is absent on the writer, and gets a confirmation.
  /// 3. The standby's replica is merged. Unless the removal was recorded, the key is back.
  [[nodiscard]] bool records_removals() const { return has_standby(); }
  /// Whether the writer has the store, or knows that it may have lost it.
  [[nodiscard]] bool may_exist(const std::string& name) const {
    return has_gone_back_ || replicas_.contains(name);
  }
  /// On a standby: fetches the documents that differ, unless it is doing so.
  void follow_writer();
  [[nodiscard]] bool is_copying() const { return is_replicating_ || is_saving_; }
  /// StoreReplica::mark; empty for a store that is missing, damaged or converted.
  [[nodiscard]] std::string document_mark(const std::string& name) const;
  [[nodiscard]] bool is_saved() const { return unsaved_.empty() && !is_saving_; }
  [[nodiscard]] bool is_saved(const std::string& name) const {
    return !unsaved_.contains(name) && !(is_saving_ && last_saved_ == name);
  }
  [[nodiscard]] const std::string& problem() const {
    return save_error_.empty() ? replication_error_ : save_error_;
  }

 private:
  struct Commit {
    std::string name;
    StoreReplica replica;
    ControlStore::Written done;
    Object superseded{};
  };
  struct Offer {
    std::string name;
    StoreReplica replica;
    NodeDone reply;
  };

  void await_standby();
  void share(const std::string& name);
  /// Without a text, the writer has no such store.
  void adopt(const std::string& name, std::optional<std::string_view> text);
  void use(const std::string& name, StoreReplica replica);
  void begin_commit(Commit commit);
  void save_next();
  void end_commit(const Result<void>& written);
  void follow_etcd();

  // store_files_standby.cpp
  [[nodiscard]] bool follows_writer() const { return !control_.is_shared() && node_.leadership.is_standby(); }
  [[nodiscard]] bool has_standby() const {
    return !control_.is_shared() && node_.leadership.coordinators().size() > 1;
  }
  void take_changes(const Value& changes);
  void offer(const std::string& name);
  void serve_standby();
  [[nodiscard]] Result<void> check_serves_standby() const;
  [[nodiscard]] Value changes_for_standby(const Value& marks);
  void take_offer(const Value& message, NodeDone reply);
  void merge_offer();

  ClusterContext& node_;
  ControlStore& control_;
  WriterRun run_;
  Replicas replicas_;
  std::set<std::string> unsaved_;
  std::map<std::string, std::string> displaced_;  // good texts to save before their files are replaced
  std::map<std::string, Object> superseded_;      // likewise
  std::optional<Commit> commit_;                  // to a file
  std::optional<Offer> offer_;                    // waits for that commit
  Instant awaits_standby_since_{}, awaits_standby_until_{};
  std::size_t unfinished_fallbacks_ = 0;
  bool are_databases_merged_ = false, writer_has_databases_ = false;
  std::string followed_term_, last_saved_, save_error_, replication_error_;
  bool is_saving_ = false, is_replicating_ = false, has_gone_back_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
