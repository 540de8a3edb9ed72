#include "tests/simulation/services/faults.hpp"

#include <fmt/format.h>

#include "tests/simulation/services/process.hpp"

namespace p2p::sim {

void Faults::take_backup() {
  if (cluster_.coordinators().size() == 1) backup_ = Cluster::backup(*cluster_.coordinators().front());
}

Machine& Faults::draw_machine() {
  Machine* const writer = cluster_.writer();
  if (writer != nullptr && dice_.one_in(4)) return *writer;
  return *dice_.pick(dice_.one_in(4) ? cluster_.members() : world_.workers());
}

void Faults::cause_one() {
  Machine& machine = draw_machine();
  switch (dice_.below(12)) {
    case 0: return freeze(machine);
    case 1: return isolate(machine, dice_.between(3s, 60s));
    case 2: return cut_from_writer(dice_.one_in(3) ? machine : cluster_.machine(world_.last_lease_holder));
    case 3: return slow_down(machine);
    case 4:
    case 5: return break_service({&machine});
    case 6: return break_service(cluster_.members());
    case 7: return crash_process();
    case 8: return restore();
    default: return take_down(machine);
  }
}

void Faults::tick() {
  lasting_.remove_if([this](const Lasting& fault) {
    fault.note();
    if (world_.now() < fault.until) return false;
    fault.repair();
    world_.disturbed_at = world_.now();
    return true;
  });
}

void Faults::repair_all() {
  for (Lasting& fault : lasting_) fault.until = world_.now();
  tick();
  for (const Machine* machine : cluster_.members()) world_.site(*machine).back_at = world_.now();
  cluster_.set_random_faults(false);
}

// ---------------------------------------------------------------- machines

void Faults::take_down(Machine& machine) {
  world_.disturb(machine);
  Site& site = world_.site(machine);
  site.back_at = world_.now() + dice_.between(1s, 60s);
  if (dice_.one_in(2)) return cluster_.crash(machine);
  ++site.boots;
  cluster_.cut_power(machine);
}

void Faults::freeze(Machine& machine) {
  if (!machine.responds()) return;
  const std::chrono::microseconds length = dice_.between(3s, 50s);
  cluster_.freeze(machine, length);
  note_cut_off(machine);
  lasting_.push_back({world_.now() + length, [this, &machine] { note_cut_off(machine); }, [] {}});
}

void Faults::restore() {
  if (backup_.empty()) return;
  Machine& coordinator = *cluster_.coordinators().front();
  cluster_.restore(coordinator, backup_);
  world_.history.count("the coordinator was restored from a backup");
  world_.restored_at = world_.now();
  world_.site(coordinator).back_at = world_.now() + dice_.between(1s, 10s);
  for (const Machine* machine : cluster_.members()) world_.disturb(*machine);
}

// ---------------------------------------------------------------- the network

/// A coordinator that hears nobody may take all other machines for dead.
void Faults::note_cut_off(const Machine& machine) {
  for (const Machine* each : cluster_.members()) {
    if (each != &machine && !machine.is_coordinator) continue;
    world_.disturb(*each);
    world_.site(*each).cut_off_at = world_.now();
  }
}

void Faults::repair_network() {
  has_cuts_ = false;
  cluster_.repair_network();
}

void Faults::isolate(Machine& machine, std::chrono::microseconds length) {
  if (std::exchange(has_cuts_, true)) return;
  cluster_.isolate(machine);
  note_cut_off(machine);
  lasting_.push_back(
      {world_.now() + length, [this, &machine] { note_cut_off(machine); }, [this] { repair_network(); }});
}

/// Another coordinator relays the worker's requests, if there is one.
void Faults::cut_from_writer(Machine& machine) {
  const Machine* const writer = cluster_.writer();
  if (writer == nullptr || machine.is_coordinator || std::exchange(has_cuts_, true)) return;
  cluster_.cut(machine, *writer);
  world_.disturb(machine);
  const bool has_relay = cluster_.coordinators().size() > 1;
  if (has_relay && machine.id == world_.last_lease_holder)
    world_.history.count("the holder of a lease needed a relay");
  const auto note = [this, &machine, has_relay] {
    if (has_relay)
      world_.site(machine).troubled_at = world_.now();
    else
      note_cut_off(machine);
  };
  lasting_.push_back({world_.now() + dice_.between(30s, 90s), note, [this] { repair_network(); }});
}

// ---------------------------------------------------------------- services

void Faults::slow_down(Machine& machine) {
  Site& site = world_.site(machine);
  world_.history.note(machine.id + " starts services slowly");
  site.is_slow = true;
  lasting_.push_back({world_.now() + dice_.between(30s, 120s), [] {}, [&site] { site.is_slow = false; }});
}

/// A service without a number of copies only becomes unhealthy, because its node would give up starting it.
void Faults::break_service(const std::vector<Machine*>& machines) {
  const Workload workload = dice_.pick(world_.workloads);
  const Defect defect = workload.copies > 0 && dice_.one_in(2) ? Defect::fails_to_start : Defect::unhealthy;
  const Instant until = world_.now() + dice_.between(20s, 120s);
  for (const Machine* machine : machines) {
    const std::string title = fmt::format("{} on {}", workload.name, machine->id);
    world_.history.note(title + (defect == Defect::unhealthy ? " becomes unhealthy" : " fails"));
    world_.disturb(*machine);
    Site& site = world_.site(*machine);
    site.defects[workload.name] = defect;
    lasting_.push_back({until, [this, &site] { site.troubled_at = world_.now(); },
                        [this, &site, title, name = workload.name] {
                          world_.history.note(title + " is repaired");
                          site.defects.erase(name);
                        }});
  }
}

void Faults::crash_process() {
  if (world_.processes.empty()) return;
  Process& process = *dice_.pick(world_.processes);
  if (process.state() == Process::State::working) process.crash("was ended by signal 9");
}

}  // namespace p2p::sim
