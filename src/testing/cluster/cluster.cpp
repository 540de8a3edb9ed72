// Cluster: time, machines and the network.
#include "testing/cluster/cluster.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "state/cluster_keys.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

Cluster::Cluster(std::uint64_t seed, History& its_history, Options options, Install install)
    : history(its_history),
      dice(seed),
      etcd(world, dice, history,
           [this](const std::string& one, const std::string& other) {
             return machine(one).responds() && machine(other).responds() &&
                    !is_cut(machine(one), machine(other));
           }),
      options_(options),
      install_(std::move(install)),
      ca_(ClusterCa::create(std::string(simulated_cluster_id), history.clock.wall()).value()) {
  const Roster first{.version = next_roster_version(), .coordinators = {"c1"}};
  add_machine(true, first);
  for (std::size_t i = 0; i < options.workers; ++i) add_machine(false, first);
  // Later, so that `install` can use the object that holds this cluster.
  world.post([this] { heal(); });
}

Cluster::~Cluster() {
  for (const auto& each : machines_) each->node.reset();
  world.drop_jobs();
}

// ---------------------------------------------------------------- time

SimLoop& Cluster::next_loop() {
  SimLoop* next = &world;
  for (const Machine* each : members_)
    if (each->node != nullptr && each->node->loop.next_at() < next->next_at()) next = &each->node->loop;
  return *next;
}

void Cluster::advance(std::chrono::nanoseconds duration) {
  constexpr std::size_t most_jobs_at_one_time = 100'000;
  ManualClock& clock = history.clock;
  const Instant end = clock.now() + duration;
  for (std::size_t jobs = 0; !history.has_failed(); ++jobs) {
    SimLoop& loop = next_loop();
    const Instant due = loop.next_at();
    if (due > end) return clock.advance(end - clock.now());
    if (due > clock.now()) {
      clock.advance(due - clock.now());
      jobs = 0;
    }
    if (jobs == most_jobs_at_one_time) return history.fail("a loop never comes to rest");
    loop.run_next();
  }
}

bool Cluster::advance_until(const std::function<bool()>& condition, std::chrono::nanoseconds longest) {
  const Instant end = history.clock.now() + longest;
  while (!history.has_failed()) {
    if (condition()) return true;
    if (history.clock.now() >= end) break;
    advance(100ms);
  }
  return false;
}

// ---------------------------------------------------------------- machines

Machine& Cluster::add_machine(bool is_coordinator, const Roster& roster) {
  const auto earlier = std::ranges::count_if(
      machines_, [&](const auto& each) { return each->is_coordinator == is_coordinator; });
  const std::string id = fmt::format("{}{}", is_coordinator ? 'c' : 'w', earlier + 1);
  Machine& added = *machines_.emplace_back(std::make_unique<Machine>(id, is_coordinator));
  admit(added, roster);
  return added;
}

void Cluster::admit(Machine& machine, const Roster& roster) {
  machine.roster = roster;
  machine.is_member = true;
  members_.push_back(&machine);

  const StateDir state = StateDir::open(machine.state_path()).value();
  const FileChange format[] = {format_file(std::string(simulated_cluster_id), 1)};
  state.write_together(format).value();
  state.write(format_permit_file, "").value();
  if (options_.permits_databases) state.write(databases_permit_file, "").value();
}

Machine& Cluster::machine(std::string_view id) const {
  for (const auto& each : machines_)
    if (each->id == id) return *each;
  throw std::logic_error("there is no machine " + std::string(id));
}

std::vector<Machine*> Cluster::coordinators() const {
  std::vector<Machine*> found = members_;
  std::erase_if(found, [](const Machine* each) { return !each->is_coordinator; });
  return found;
}

Machine* Cluster::writer() const {
  Machine* newest = nullptr;
  for (Machine* each : members_) {
    if (!each->responds() || !each->node->context.leadership.check_may_write()) continue;
    if (newest == nullptr || each->roster.version > newest->roster.version) newest = each;
  }
  return newest;
}

void Cluster::start(Machine& machine) {
  if (machine.node != nullptr || !machine.is_member) return;
  history.note(machine.id + " starts");
  machine.has_power = true;
  machine.has_left = false;
  ++machine.starts;
  machine.node = std::make_unique<Node>(*this, machine);
  machine.node->gossip.join();
  install_(*machine.node);
  machine.node->start();
}

void Cluster::stop(Machine& machine) {
  if (machine.node == nullptr || machine.node->context.is_stopping) return;
  history.note(machine.id + " stops");
  Job leave = [&machine, start = machine.starts] {
    if (machine.node == nullptr || machine.starts != start) return;
    machine.has_left = true;
    machine.node.reset();
  };
  machine.node->stop([this, leave = std::move(leave)]() mutable { world.post(std::move(leave)); });
}

void Cluster::crash(Machine& machine) {
  if (machine.node == nullptr) return;
  history.note(machine.id + " crashes");
  end_node(machine, machine.disk.image());
  for (Machine* other : members_)
    if (other->node != nullptr && !is_cut(*other, machine))
      other->node->requests.reset_connections_to(machine);
}

void Cluster::cut_power(Machine& machine) {
  history.note(machine.id + " loses its power");
  const Disk::Image before = machine.disk.image(), left = machine.disk.image_after_power_cut();
  const auto has_lost_data = [](const auto& each) {
    return each.second.type == std::filesystem::file_type::regular &&
           each.second.content != each.second.synced && !each.first.ends_with("-shm");
  };
  if (std::ranges::any_of(before, has_lost_data)) history.count("a power cut lost data that was not synced");
  machine.has_power = false;
  end_node(machine, left);
}

/// Destructors finish queued writes and close databases, which a real crash does not. So the disk is put back afterwards.
void Cluster::end_node(Machine& machine, const Disk::Image& left) {
  machine.node.reset();
  machine.disk.restore(left);
}

void Cluster::freeze(Machine& machine, std::chrono::nanoseconds duration) {
  if (machine.node == nullptr) return;
  history.note(fmt::format("{} is frozen for {} ms", machine.id, duration / 1ms));
  machine.node->loop.freeze_until(history.clock.now() + duration);
}

// ---------------------------------------------------------------- the network

void Cluster::cut(const Machine& one, const Machine& other) {
  if (&one == &other) return;
  history.note(one.id + " is cut off from " + other.id);
  cuts_.insert(std::minmax(one.id, other.id));
}

void Cluster::isolate(const Machine& machine) {
  for (const Machine* other : members_) cut(machine, *other);
}

bool Cluster::is_cut(const Machine& one, const Machine& other) const {
  return !cuts_.empty() && cuts_.contains(std::minmax(one.id, other.id));
}

void Cluster::repair_network() {
  if (!cuts_.empty()) history.note("the network is repaired");
  cuts_.clear();
}

void Cluster::heal() {
  repair_network();
  for (Machine* each : members_) start(*each);
}

}  // namespace p2p::sim
