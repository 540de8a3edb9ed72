// StoreStory: one seed. It has a few rounds, and each of them
//
// 1. brings the cluster to one, two or three coordinators, of which one may then stay off,
// 2. lets services write amid faults, takes backups, and may remove the third coordinator,
// 3. may send a coordinator back in time, by a restore, the loss of a store's files, or `coordinators recover`,
// 4. ends the faults, and compares the stores with the Ledger.
#pragma once

#include "tests/simulation/store/clients.hpp"

namespace p2p::sim {

class StoreStory {
 public:
  StoreStory(std::uint64_t seed, History& history);
  void play();

 private:
  void play_round();
  void change_coordinators_to(std::size_t count);
  void remove_a_coordinator();
  [[nodiscard]] std::vector<Machine*> followers() const;
  [[nodiscard]] bool uses_etcd() const { return cluster_.coordinators().size() > 2; }

  void run_with_faults();
  void cause_fault();
  void take_backups();
  void finish_upgrade();

  void go_back_in_time();
  /// Without etcd the writer, and otherwise any coordinator.
  [[nodiscard]] Machine& choose_victim();
  void restore(Machine& victim);
  void lose_store(Machine& victim);
  void recover();
  void hand_over(Machine& writer);
  void note_loss_on(const Machine& victim);

  void settle();
  [[nodiscard]] std::string why_not_settled(const SavedStores& stores) const;

  History& history_;
  Ledger ledger_{history_};
  Clients clients_{ledger_, history_};
  bool has_documents_;
  Cluster cluster_;
  Dice& dice_ = cluster_.dice;
  const Machine* absent_ = nullptr;                          // stays off until the round ends
  std::map<std::string, std::vector<Disk::Image>> backups_;  // by machine
};

}  // namespace p2p::sim
