// EtcdEntries: commits converted stores to etcd, on the writer of three or more coordinators. The database is then a replica that
// answers reads and checks versions. A round begins when its store `is_current`, is planned on the database, and ends with `commit`
// or `confirm`. docs/protocol/store.md describes the protocol.
//
// Threads: the main loop. Each `done` runs once, possibly inside the call.
#pragma once

#include "service_store/etcd_moves.hpp"

namespace p2p {

class EtcdEntries {
 public:
  using Done = ControlStore::Written;

  EtcdEntries(ClusterContext& node, StoreFiles& files, StorePauses& pauses, StoreDatabases& databases,
              std::function<bool(const std::string& node)> follower_is_current);

  /// Whether work that is given to the database now sees all confirmed commits.
  [[nodiscard]] bool is_current(const std::string& name) const;
  /// It also rebuilds a damaged or missing file. The reason store_damaged means that etcd lacks the store.
  void make_current(const std::string& name, Done done);
  /// Chooses the commit's head. `done` does not wait for the database, whose failure only makes the store not current.
  void commit(const std::string& name, StoreCommit commit, Done done);
  /// Asks a majority whether what has been read from the database was current.
  void confirm(const std::string& name, Done done);
  /// Replaces the store in etcd by the database, which must not change meanwhile.
  void import(const std::string& name, Done done);
  /// Whether puts are allowed.
  [[nodiscard]] Result<void> check_room() const;

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Store {
    std::string term;  ///< in which the database has caught up with `head`; empty after a failure
    EtcdHead head;
    bool may_change_late = false;  ///< a commit has not been confirmed
    std::size_t unapplied = 0;     ///< commits on their way to the database
    std::vector<Done> waiting;     ///< for make_current
    std::optional<Error> error;
    std::size_t failed_saves = 0;  ///< in a row
  };

  [[nodiscard]] bool has_caught_up(const std::string& name);
  [[nodiscard]] std::string new_head(const EtcdHead& previous) const;
  void take_head(const std::string& name, const std::string& term, Result<EtcdHead> head);
  void end_catching_up(const std::string& name, const Result<void>& result);
  void apply(const std::string& name, StoreCommit commit);

  ClusterContext& node_;
  ControlStore& control_;
  StoreFiles& files_;
  StorePauses& pauses_;
  StoreDatabases& databases_;
  std::map<std::string, Store> stores_;
  EtcdMoves moves_;
};

}  // namespace p2p
