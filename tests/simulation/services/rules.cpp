#include "tests/simulation/services/rules.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p::sim {
namespace {

/// For how long an event explains a stop: the writer waits `replace_after`, and the replacement may start slowly.
constexpr std::chrono::seconds time_of_consequences{90};

std::vector<const Process*> other_active_copies(const World& world, const Process& process) {
  std::vector<const Process*> found;
  for (const Process* other : world.processes)
    if (other != &process && other->launch.service == process.launch.service && other->is_active())
      found.push_back(other);
  return found;
}

std::size_t serving_elsewhere(World& world, const std::string& service, const Machine& machine) {
  const auto is_elsewhere = [&machine](const Process* each) { return each->launch.machine != &machine; };
  return static_cast<std::size_t>(std::ranges::count_if(world.serving(service), is_elsewhere));
}

/// The restart of a coordinator is no reason to stop a copy on another machine.
bool has_reason_to_stop(World& world, const Process& process) {
  const Machine* const machine = process.launch.machine;
  const std::string& service = process.launch.service;
  const Instant reason_at = std::max(world.site(*machine).troubled_at, world.changed_at[service]);
  if (world.site(*machine).has_planned_work ||
      world.now() - reason_at < time_of_consequences + world.runtime.stop_time)
    return true;
  const auto is_elsewhere = [&](const Process* other) { return other->launch.machine != machine; };
  const auto others = std::ranges::count_if(other_active_copies(world, process), is_elsewhere);
  return std::cmp_greater_equal(others, world.workload(service).wanted());  // it is one too many
}

void check_one_stop_at_a_time(World& world, const Process& process) {
  const std::string& service = process.launch.service;
  if (!world.workload(service).stops_first || !world.changing.contains(service)) return;
  // A machine that has missed its step catches up whenever it returns.
  for (const char* id : {"w1", "w2"})
    if (world.site(world.cluster.machine(id)).troubled_at > world.now() - 20s - world.runtime.stop_time)
      return;
  world.history.count(world.runtime.are_programs ? "a program was stopped for an update"
                                                 : "a stop-first service was stopped for an update");
  for (const Process* other : other_active_copies(world, process))
    if (other->launch.machine != process.launch.machine && other->state() != Process::State::working)
      world.history.fail("a rollout or rollback has stopped two copies of " + service + " at once");
}

void check_stateful_start(World& world, const Process& process) {
  const Machine& machine = *process.launch.machine;
  const std::string& service = process.launch.service;
  const Workload& workload = world.workload(service);
  const bool must_stop_first = workload.data == Data::declared || DataFolders::has_files(machine, service);
  for (const Process* other : other_active_copies(world, process))
    if (must_stop_first && other->launch.machine == &machine)
      world.history.fail(fmt::format("{} starts while {} uses its folder", process.title(), other->title()));
  world.data.check_start(machine, workload, process.title());
}

}  // namespace

void check_start(World& world, const Process& process) {
  world.moved_at = world.now();
  check_released(world, process);
  if (world.workload(process.launch.service).keeps_data()) check_stateful_start(world, process);
  if (!process.launch.fence) return;
  for (Process* other : world.processes)
    if (other != &process && other->launch.fence) other->watch();  // a fence acts without delay
  for (const Process* other : other_active_copies(world, process))
    world.history.fail(fmt::format("{} starts while {} runs", process.title(), other->title()));
  const std::string before = std::exchange(world.last_lease_holder, process.launch.machine->id);
  if (!before.empty() && before != process.launch.machine->id) world.history.count("a lease moved");
}

void check_single_start(World& world, const Process& process) {
  const std::string& service = process.launch.service;
  const auto update = world.updating_to.find(service);
  if (update == world.updating_to.end() || update->second != process.launch.version.number ||
      process.launch.version.is_bad() || world.workload(service).reads_variables)
    return;
  Site& site = world.site(*process.launch.machine);
  const Instant before = std::exchange(site.started_in_update[service], world.now());
  // A copy that has moved away needs longer than this to return.
  const bool is_repeated = before != Instant{} && world.now() - before < 8s;
  if (is_repeated && site.troubled_at < before - 10s && !site.has_planned_work)
    world.history.fail("one rollout has started " + process.title() + " twice");
}

void check_stop(World& world, const Process& process) {
  world.moved_at = world.now();
  const std::string& service = process.launch.service;
  const Host* const host = world.host(*process.launch.machine);
  if (host == nullptr) return;  // its node is stopping
  if (world.is_restore_the_only_event && !process.launch.fence)
    return world.history.fail(process.title() + " is stopped by a restore, although it needs no lease");
  if (!has_reason_to_stop(world, process))
    return world.history.fail(process.title() + " is stopped without a reason");
  check_one_stop_at_a_time(world, process);
  if (process.launch.fence || host->is_drained() || !process.is_ready() || !world.is_calm(service)) return;
  // A machine that returns starts the services in its folder before it learns that their copies have been replaced.
  if (world.now() - host->node.context.facts.started < 10s + world.runtime.stop_time) return;
  if (world.serving(service).empty())
    return world.history.fail(process.title() + " is stopped, although it is the last ready copy");
  world.history.count("a copy was stopped after another one had replaced it");
}

void check_lost_lease(World& world, const Process& process) {
  constexpr std::chrono::seconds longest_lease{40};
  world.history.count("a lease expired");
  const Instant risk_at = std::max(world.leases_at_risk_at, world.site(*process.launch.machine).cut_off_at);
  if (world.now() - risk_at > longest_lease && !world.cluster.has_random_faults())
    world.history.fail(process.title() + " has lost its lease, although it had a path to the writer");
}

void check_reboot(World& world, const Machine& machine) {
  for (const Process* process : world.processes)
    if (world.runtime.are_programs && process->launch.machine == &machine && process->is_active())
      world.history.fail("a reboot kills " + process->title());
}

void note_last_copies(World& world, const Host& host) {
  if (host.is_drained()) return;
  for (const Workload& workload : world.workloads)
    if (host.ready_process(workload.name) != nullptr && world.is_calm(workload.name) &&
        serving_elsewhere(world, workload.name, host.node.machine) == 0)
      world.site(host.node.machine).last_copy_taken = workload.name;
}

void check_planned_work(World& world, const Machine& machine, bool is_plain_success, bool keeps_available) {
  const std::string service = std::exchange(world.site(machine).last_copy_taken, {});
  if (service.empty()) return;
  world.history.count("planned work announced an outage");
  if (is_plain_success || keeps_available)
    world.history.fail(
        fmt::format("work on {} took the last ready copy of {} {}", machine.id, service,
                    keeps_available ? "although that was not accepted" : "and reported plain success"));
}

/// The machines themselves list an unhealthy copy, and the copies of a service that was deployed without a number. A running
/// rollout is no problem; it fails by itself if its copies do not start.
void ShortfallWatch::check(const Workload& workload, bool is_deployed) {
  constexpr std::chrono::seconds longest_unlisted{70};
  const bool is_short = is_deployed && world_.serving(workload.name).size() < workload.copies;
  const Host* const writer = is_short ? world_.writer() : nullptr;
  if (writer == nullptr || writer->is_rolling(workload.name)) {
    unlisted_since_.erase(workload.name);
    return;
  }
  const Instant since = std::max(unlisted_since_.try_emplace(workload.name, world_.now()).first->second,
                                 world_.complete_at[workload.name]);
  if (world_.now() - since < longest_unlisted / 2) return;
  if (is_listed(*writer, workload.name)) {
    world_.history.count("missing copies were listed as a problem");
    unlisted_since_.erase(workload.name);
  } else if (world_.now() - since > longest_unlisted) {
    world_.history.fail("missing copies of " + workload.name + " are not listed as a problem");
  }
}

bool ShortfallWatch::is_listed(const Host& writer, const std::string& service) const {
  const auto is_shortfall = [&](const FeatureProblem& problem) {
    return problem.id.is(ProblemCode::copies_missing) && problem.id.scope.service == service;
  };
  const auto lists_it_as_unhealthy = [&](const Machine* machine) {
    const Host* const host = world_.host(*machine);
    return host != nullptr && host->is_unhealthy(service);
  };
  return std::ranges::any_of(writer.node.problems(), is_shortfall) ||
         std::ranges::any_of(world_.cluster.members(), lists_it_as_unhealthy);
}

}  // namespace p2p::sim
