#include "tests/simulation/services/restart_jobs.hpp"

#include <fmt/ranges.h>

#include "jobs/planning/job_plan.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/planning/service_plan.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "tests/simulation/services/rules.hpp"

namespace p2p::sim {
namespace {

constexpr std::chrono::seconds job_timeout{180};
constexpr std::size_t most_jobs = 2;

}  // namespace

JobMachines RestartJobs::machines_of(const Host& writer) const {
  JobMachines::Voters voters;
  if (writer.node.context.leadership.store().is_shared())
    for (const Machine* each : world_.cluster.coordinators()) voters[each->id] = each->responds();
  return JobMachines(writer.view().known_nodes(), {}, voters);
}

void RestartJobs::start() {
  Dice& dice = world_.cluster.dice;
  const Host* const writer = world_.writer();
  std::vector<std::string> ids;
  for (const Machine* machine : world_.cluster.members())
    if (dice.below(8) < (machine->is_coordinator ? 2U : 5U)) ids.push_back(machine->id);
  if (ids.empty() || runs_.size() == most_jobs || writer == nullptr) return;

  JobSpec spec{.work = RebootJob(),
               .batch = dice.pick<Batch>({{1}, {50, true}, {100, true}}),
               .max_failures = Batch{0},
               .timeout = job_timeout};
  spec.keeps_available = dice.one_in(3);  // an upgrade would accept outages by itself
  if (!spec.keeps_available) spec.accept.add(Risk::Kind::outage);
  if (dice.one_in(2)) spec.work = UpgradeJob{.healthy_for = 0s, .timeout = job_timeout, .is_prepared = true};
  JobRecord job = plan_job(std::move(spec), ids, machines_of(*writer));
  job.id = std::to_string(++last_job_);
  spread_copies(job, writer->deploy().maintenance.availability({}));
  world_.history.note(fmt::format("> job {}: {} {} --batch {}{}", job.id, kind_of(job.spec).name(),
                                  fmt::join(job.node_ids(), " "), job.batch_size(),
                                  job.spec.accept.empty() ? "" : " --accept outage"));
  runs_.emplace_back(std::move(job));
}

void RestartJobs::tick() {
  for (Run& run : runs_)
    if (const Host* const writer = world_.writer()) advance(run, *writer);
  runs_.remove_if([](const Run& run) { return run.progress.is_over() && !run.guard->has_claims(); });
}

void RestartJobs::cancel_all() {
  runs_.clear();
  for (const Machine* machine : world_.cluster.members())
    if (const Host* const host = world_.host(*machine)) host->reboot().cancel();
}

/// The writer keeps the job. Its successor has only the record, and reads the machines' outcomes again.
void RestartJobs::advance(Run& run, const Host& writer) {
  const std::string& instance = writer.node.context.facts.instance;
  if (std::exchange(run.owner, instance) != instance) {
    run.guard = std::make_unique<ServiceGuard>(run.job, run.progress);
    run.clearances = {};
    for (auto& [index, turn] : run.turns) turn.has_returned = false;
  }
  for (const std::size_t index : std::set(run.progress.running()))
    if (const std::optional<CommandEnd> end = end_of(run, index)) {
      run.turns.at(index).has_returned = true;
      if (!run.guard->await(index, *end, world_.now())) finish_turn(run, index, *end);
    }
  if (const auto clearances = run.clearances.take()) {
    take(run, clearances->value_or(Clearances()));
    return start_due(run, machines_of(writer));
  }
  if (run.clearances.is_awaited()) return;
  if (const auto request = run.guard->request(machines_of(writer), world_.now()))
    writer.deploy().maintenance.reserve(*request, run.clearances.from(writer.node.machine));
  else
    start_due(run, machines_of(writer));
}

void RestartJobs::take(Run& run, const Clearances& clearances) {
  for (const ServiceGuard::Change& change : run.guard->take(clearances, world_.now())) {
    if (!change.notice.empty())
      world_.history.note(
          fmt::format("> job {} on {}: {}", run.job.id, run.job.nodes[change.index].id, change.notice));
    if (change.notice.starts_with("waiting: ")) world_.history.count("a job waited for another copy");
    if (change.end) finish_turn(run, change.index, *change.end);
    run.progress.update(change.index);
  }
}

void RestartJobs::start_due(Run& run, const JobMachines& machines) {
  run.progress.apply_stop_rules();
  RestartingNodes restarting;
  for (const Run& other : runs_)
    for (const auto& [index, turn] : other.turns)
      if (&other != &run) restarting.emplace(other.job.nodes[index].id, other.job.id);
  const OtherRestarts others(restarting, machines);
  std::vector<std::size_t> due = run.progress.due();
  std::erase_if(due, [&](std::size_t index) {
    const std::string& id = run.job.nodes[index].id;
    return world_.site(world_.cluster.machine(id)).has_planned_work ||
           obstacle_to_restart(id, machines, others);
  });
  for (const std::size_t index : run.guard->admit(due, world_.now())) start_turn(run, index);
}

void RestartJobs::start_turn(Run& run, std::size_t index) {
  JobNode& node = run.job.nodes[index];
  Machine& machine = world_.cluster.machine(node.id);
  world_.history.note(fmt::format("> job {} begins on {}", run.job.id, node.id));
  node.status = JobNodeStatus::running;
  run.progress.update(index);
  Turn& turn = run.turns[index];
  world_.site(machine).has_planned_work = true;
  world_.site(machine).last_copy_taken.clear();
  const Host* const host = world_.host(machine);
  if (host == nullptr) return finish_turn(run, index, {.error = "unreachable"});
  for (const Workload& workload : world_.workloads)
    if (host->ready_process(workload.name) != nullptr && world_.is_calm(workload.name) &&
        host->deploy().placements.selects(workload.name, machine.id))
      turn.ready_services.insert(workload.name);
  if (!traits_of(run.job.spec).reboots) {
    note_last_copies(world_, *host);
    return world_.restart(machine, world_.cluster.dice.between(2s, 8s));
  }
  const Result<void> started = host->reboot().start({.job = run.job.id,
                                                     .timeout_ms = job_timeout / 1ms,
                                                     .reboot = Value::object(),
                                                     .restart = RestartOptions::of(run.job.spec).to_value()});
  if (!started) finish_turn(run, index, {.error = started.error().message()});
}

std::optional<CommandEnd> RestartJobs::end_of(const Run& run, std::size_t index) {
  const Machine& machine = world_.cluster.machine(run.job.nodes[index].id);
  const Turn& turn = run.turns.at(index);
  if (turn.has_returned || world_.host(machine) == nullptr) return std::nullopt;
  if (!traits_of(run.job.spec).reboots) return CommandEnd{JobNodeStatus::done};
  const Value& ended = std::as_const(world_.site(machine).saved_reboot)["ended"];
  if (ended.is_null()) return std::nullopt;
  CommandEnd end{.status = ended["status"] == Value("done") ? JobNodeStatus::done : JobNodeStatus::failed,
                 .error = text_in(ended["error"])};
  read_job_texts(ended, "warnings", end.warnings).value();
  return end;
}

void RestartJobs::finish_turn(Run& run, std::size_t index, const CommandEnd& end) {
  JobNode& node = run.job.nodes[index];
  const Machine& machine = world_.cluster.machine(node.id);
  node.status = end.status;
  node.add_warnings(end.warnings);
  run.progress.update(index);
  const bool is_done = end.status == JobNodeStatus::done;
  world_.history.note(fmt::format("> job {} ends on {}: {} {}", run.job.id, node.id,
                                  is_done ? "ok" : end.error, fmt::join(node.warnings, "; ")));
  if (is_done)
    world_.history.count(traits_of(run.job.spec).reboots ? "a machine was rebooted" : "a node was upgraded");
  else
    world_.history.count("a planned restart failed");
  check_planned_work(world_, machine, is_done && node.warnings.empty(), run.job.spec.accept.empty());
  if (is_done) check_return(machine, run.turns.at(index));
  world_.site(machine).has_planned_work = false;
  run.turns.erase(index);
}

void RestartJobs::check_return(const Machine& machine, const Turn& turn) {
  const Host* const host = world_.host(machine);
  if (host == nullptr) return;
  for (const std::string& service : turn.ready_services) {
    const auto is_holder = [&](const Machine* each) {
      return host->deploy().placements.selects(service, each->id);
    };
    // A copy that has been replaced stays placed until it has stopped, and the job does not wait for it.
    const bool has_replacement = std::cmp_greater(std::ranges::count_if(world_.cluster.members(), is_holder),
                                                  world_.workload(service).wanted());
    if (world_.is_calm(service) && host->ready_process(service) == nullptr && is_holder(&machine) &&
        !has_replacement)
      world_.history.fail(
          fmt::format("the restart of {} is ok, but {} is not ready again", machine.id, service));
  }
}

}  // namespace p2p::sim
