// Cluster: backups, and changes of the coordinators. Each does to the state what the command of that name does.
#include <algorithm>
#include <utility>

#include "state/cluster_keys.hpp"
#include "state/generation.hpp"
#include "testing/cluster/cluster.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t coordinators_with_etcd = 3;

bool is_in_state(const std::string& name) { return name == "state" || name.starts_with("state/"); }

}  // namespace

Disk::Image Cluster::backup(const Machine& machine) {
  Disk::Image image = machine.disk.image();
  std::erase_if(image,
                [](const auto& each) { return !is_in_state(each.first) || each.first.ends_with(".db-shm"); });
  for (auto& [name, entry] : image) entry.synced = entry.content;
  return image;
}

void Cluster::restore(Machine& machine, const Disk::Image& backup) {
  crash(machine);
  history.note(machine.id + " is restored from a backup");
  Disk::Image image = machine.disk.image();
  std::erase_if(image, [](const auto& each) { return is_in_state(each.first); });
  image.insert(backup.begin(), backup.end());
  machine.disk.restore(image);
  raise_generation(StateDir::open(machine.state_path()).value(), history.clock.wall()).value();
}

bool Cluster::add_coordinator() {
  Machine* const first = writer();
  if (first == nullptr || first->roster.coordinators.size() >= coordinators_with_etcd) return false;
  const bool starts_etcd = first->roster.coordinators.size() + 1 == coordinators_with_etcd;
  if (starts_etcd && !first->node->problems().empty()) return false;

  Machine& added = add_machine(true, first->roster);
  history.note(added.id + " joins as a coordinator");
  first->node
      ->commit_roster([&](Roster& roster) {
        roster.coordinators.push_back(added.id);
        if (starts_etcd) roster.group = roster.version;
      })
      .value();
  added.roster = first->roster;
  start(added);
  if (!starts_etcd) return true;

  heal();  // etcd needs all of its first members
  if (advance_until([first] { return first->roster.is_group_active; }, 2min)) return true;
  history.fail("three coordinators do not begin to use etcd");
  return false;
}

bool Cluster::try_removal(const Machine& machine) {
  const auto is_gone = [&machine](const Machine* each) {
    return each != &machine && std::ranges::count(each->roster.coordinators, machine.id) == 0;
  };
  if (std::ranges::any_of(members_, is_gone)) return true;  // an earlier attempt had an unknown outcome
  const Machine* const first = writer();
  if (first == nullptr || first == &machine) return false;
  const ControlStore& store = first->node->context.leadership.store();
  if (store.is_shared() && !store.give_up_records(machine.id)) return false;
  const Result<void> committed = first->node->commit_roster([&machine](Roster& roster) {
    std::erase(roster.coordinators, machine.id);
    roster.group = 0;
    roster.is_group_active = false;
  });
  return committed.has_value();
}

bool Cluster::remove_coordinator(Machine& machine) {
  constexpr int most_attempts = 60;
  for (int attempt = 0; attempt < most_attempts && !history.has_failed(); ++attempt) {
    if (try_removal(machine)) {
      retire(machine);
      return true;
    }
    if (writer() == &machine) break;
    advance(1s);
  }
  return false;
}

void Cluster::retire(Machine& machine) {
  history.note(machine.id + " is removed");
  machine.is_member = machine.has_power = false;
  std::erase(members_, &machine);
  end_node(machine, {});
}

void Cluster::recover(Machine& survivor) {
  history.note(survivor.id + " recovers the cluster alone");
  for (Machine* other : coordinators())
    if (other != &survivor) retire(*other);
  Node& node = *survivor.node;
  const bool was_shared = node.context.leadership.store().is_shared();
  raise_generation(node.context.state, history.clock.wall()).value();
  node.adopt_roster({.version = next_roster_version(), .coordinators = {survivor.id}});
  if (was_shared && !node.context.leadership.store().reissue_all())
    history.fail("the tables cannot be issued again");
}

void Cluster::found_anew() {
  for (Machine* lost : coordinators()) retire(*lost);
  for (Machine* worker : members_) crash(*worker);
  for (Machine* worker : std::exchange(members_, {})) worker->is_member = false;
  Machine& first = add_machine(true, {});
  history.note(first.id + " founds a new cluster");
  first.roster = {.version = next_roster_version(), .coordinators = {first.id}};
  start(first);
}

void Cluster::join(Machine& worker) {
  history.note(worker.id + " joins the new cluster");
  std::filesystem::remove_all(worker.state_path());
  admit(worker, coordinators().front()->roster);
  start(worker);
}

void Cluster::permit_databases() {
  history.note("the upgrade is finished");
  options_.permits_databases = true;
  for (const Machine* each : members_)
    StateDir::open(each->state_path()).value().write(databases_permit_file, "").value();
}

bool Cluster::permits_databases(const std::string& id) const {
  return std::filesystem::exists(machine(id).state_path() / databases_permit_file);
}

}  // namespace p2p::sim
