// StandbyLink: on a writer without etcd, ends a round only when the standby has its commit on disk. If the standby does not confirm in
// time, the writer continues alone, reports that, and asks every second whether the standby can keep up again.
// docs/adr/0107-the-standby-confirms-writes.md has the reasons.
//
//   run_round(requests, standby.confirming(name, std::move(done)));
//
// Threads: the main loop.
#pragma once

#include "database/store_databases.hpp"
#include "service_store/store_backend.hpp"
#include "service_store/store_pauses.hpp"
#include "service_store/store_transfers.hpp"

namespace p2p {

class StandbyLink {
 public:
  StandbyLink(ClusterContext& node, const StoreFiles& files, StoreDatabases& databases, StorePauses& pauses,
              StoreTransfers& transfers);

  /// Call it just before the round. The result passes the round on to `done`.
  [[nodiscard]] StoreBackend::Ended confirming(const std::string& name, StoreBackend::Ended done);
  /// Refuses while the standby may rely on this node's last stop.
  [[nodiscard]] Result<void> admit_write() const;
  /// When the node stops: ends all rounds, and tells a standby that has everything that it can take over without a loss.
  void hand_over(Job done);
  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  struct Commit {
    std::string name;
    Value request;
    StoreNotes notes;
    Instant deadline;
    Job done;
  };

  /// Empty unless this node is the writer, and has a standby that can confirm writes.
  [[nodiscard]] std::string standby() const;
  /// Empty for a store that is missing or damaged.
  [[nodiscard]] std::string position(const std::string& name) const;
  [[nodiscard]] Value positions() const;
  [[nodiscard]] const StoreState* database(const std::string& name) const;

  void replicate(const std::string& name, const std::optional<StoreState>& before, Job done);
  void send(Commit commit);
  void continue_alone(const std::string& name, const std::string& why);
  void probe();
  void promise_and_tell(const std::string& id, const Value& serial, Job done);
  void end_promise();

  ClusterContext& node_;
  const StoreFiles& files_;
  StoreDatabases& databases_;
  StorePauses& pauses_;
  StoreTransfers& transfers_;

  std::string alone_because_;      // empty while writes wait for the standby
  std::set<std::string> lacking_;  // the stores with confirmed writes that the standby may lack
  std::map<std::string, StoreNotes> known_notes_;  // those that the standby has, by store
  std::optional<Instant> promised_until_;
  StorePauses::Pause final_pause_;
  bool is_probing_ = false;
};

}  // namespace p2p
