#include "tests/simulation/services/world.hpp"

#include <algorithm>

#include "tests/simulation/services/host.hpp"

namespace p2p::sim {
namespace {

/// Longer than gossip needs to notice a death, and than two health checks and a report take.
constexpr std::chrono::seconds time_until_calm{20};
/// A program stops this long after its node has decided so.
constexpr std::chrono::seconds linger_of_programs{5};

/// Every fourth seed has programs. Some of them take longer to stop than a lease lasts, and than the writer waits for other services.
Runtime runtime_of(std::uint64_t seed) {
  if (seed % 4 != 0) return {.stop_time = 1s};
  return {.are_programs = true, .stop_time = seed % 8 == 4 ? 65s : 6s};
}

}  // namespace

World::World(std::uint64_t seed, History& its_history, std::vector<Workload> its_workloads)
    : history(its_history),
      runtime(runtime_of(seed)),
      workloads(std::move(its_workloads)),
      cluster(seed, history, {.workers = 3}, [this](Node& node) {
        node.keep<Host>(*this, node).install();
        // Its start takes a moment, so that the nodes do not all tick at the same time.
        node.loop.freeze_until(now() + node.cluster.dice.between(0ms, 990ms));
      }) {}

void World::step() {
  cluster.advance(500ms);
  for (Process* process : processes) process->watch();
  watch_releases(*this);
  if (cluster.writer() == nullptr) leases_at_risk_at = now();
  for (Machine* machine : cluster.members()) {
    const Host* const running = host(*machine);
    if (running == nullptr || running->is_draining() || site(*machine).has_planned_work)
      site(*machine).troubled_at = now();
    if (running == nullptr && machine->is_coordinator) leases_at_risk_at = now();
    if (machine->node != nullptr || now() < site(*machine).back_at) continue;
    if (!site(*machine).has_planned_work) disturb(*machine);  // it returns with an outdated table
    cluster.start(*machine);
  }
}

void World::restart(Machine& machine, std::chrono::nanoseconds downtime) {
  site(machine).back_at = now() + downtime;
  cluster.stop(machine);
}

const Workload& World::workload(const std::string& name) const {
  return *std::ranges::find(workloads, name, &Workload::name);
}

Host* World::host(const Machine& machine) {
  return machine.responds() && !machine.node->context.is_stopping ? site(machine).host : nullptr;
}

Host* World::writer() {
  const Machine* const machine = cluster.writer();
  return machine == nullptr ? nullptr : host(*machine);
}

std::vector<Machine*> World::workers() const {
  std::vector<Machine*> found = cluster.members();
  std::erase_if(found, [](const Machine* each) { return each->is_coordinator; });
  return found;
}

std::vector<const Process*> World::serving(const std::string& service) {
  std::vector<const Process*> found;
  for (const Machine* machine : cluster.members()) {
    const Host* const running = host(*machine);
    if (running == nullptr || running->is_drained()) continue;
    if (const Process* const process = running->ready_process(service)) found.push_back(process);
  }
  return found;
}

bool World::is_calm(const std::string& service) {
  return now() - std::max(disturbed_at, changed_at[service]) >
         time_until_calm + (runtime.are_programs ? linger_of_programs : 0s);
}

bool World::had_trouble_since(Instant time) const {
  if (bad_value_at >= time) return true;
  return std::ranges::any_of(sites_, [time](const auto& each) { return each.second.troubled_at >= time; });
}

}  // namespace p2p::sim
