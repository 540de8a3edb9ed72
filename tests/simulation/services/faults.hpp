// Faults: breaks machines, the network and services at random, and repairs them after a while.
#pragma once

#include <functional>
#include <list>

#include "tests/simulation/services/world.hpp"

namespace p2p::sim {

class Faults {
 public:
  explicit Faults(World& world) : world_(world), cluster_(world.cluster), dice_(cluster_.dice) {}

  /// Takes the backup from which the only coordinator may be restored later.
  void take_backup();
  void restore();
  /// Does nothing while another cut lasts.
  void isolate(Machine& machine, std::chrono::microseconds length);
  void cause_one();
  void tick();
  void repair_all();

 private:
  struct Lasting {
    Instant until;
    std::function<void()> note;  // runs at each tick
    std::function<void()> repair;
  };

  [[nodiscard]] Machine& draw_machine();
  void take_down(Machine& machine);
  void freeze(Machine& machine);
  void cut_from_writer(Machine& machine);
  void slow_down(Machine& machine);
  void break_service(const std::vector<Machine*>& machines);
  void crash_process();
  /// The machine can reach no other one.
  void note_cut_off(const Machine& machine);
  void repair_network();

  World& world_;
  Cluster& cluster_;
  Dice& dice_;
  std::list<Lasting> lasting_;
  Disk::Image backup_;
  bool has_cuts_ = false;
};

}  // namespace p2p::sim
