#include "tests/simulation/services/planned_work.hpp"

#include <fmt/ranges.h>

#include "jobs/planning/job_plan.hpp"
#include "jobs/planning/service_plan.hpp"

namespace p2p::sim {
namespace {

constexpr Seconds job_timeout = 180s;

}  // namespace

const JobMachines& PlannedWork::machines() {
  if (std::exchange(gossip_version_, cluster_.gossip_version) == cluster_.gossip_version) return machines_;
  NodeRows rows;
  for (const FleetNode& node : cluster_.fleet) rows.push_back(node.row);
  return machines_ = JobMachines(rows, {}, {{"c1", true}, {"c2", true}, {"c3", true}});
}

bool PlannedWork::is_busy() const {
  return !runs_.empty() ||
         std::ranges::any_of(drains_, [](const auto& each) { return !each.second.resume_at; });
}

bool PlannedWork::is_restarting(const std::string& id) const {
  return std::ranges::any_of(runs_, [&](const Run& run) {
    const auto index = run.progress.find(id);
    return index && run.turns.contains(*index);
  });
}

void PlannedWork::tick() {
  for (auto at = drains_.begin(); at != drains_.end();)
    at = follow(cluster_.machine(at->first), at->second) ? drains_.erase(at) : std::next(at);
  if (cluster_.writer == nullptr) return;
  for (Run& run : runs_) advance(run);
  runs_.remove_if([](const Run& run) { return run.progress.is_over() && !run.guard->has_claims(); });
}

void PlannedWork::end_all() {
  runs_.clear();
  drains_.clear();
  for (Machine& machine : cluster_.machines) {
    if (!machine.is_on) continue;
    machine.reboot->cancel();
    machine.resume();
  }
}

void PlannedWork::check_outcome(Machine& machine, bool is_plain_success, bool keeps_available) {
  const std::string service = std::exchange(machine.last_copy_taken, {});
  if (service.empty()) return;
  ++cluster_.counts["outages with a warning"];
  if (is_plain_success || keeps_available)
    cluster_.violate(
        1, fmt::format("work on {} took the last ready copy of {} {}", machine.id, service,
                       keeps_available ? "despite --keep-available" : "and reported plain success"));
}

// ---------------------------------------------------------------- drains

void PlannedWork::start_drain(Machine& machine) {
  if (!machine.responds() || machine.stage() != DrainStage::none || drains_.contains(machine.id) ||
      is_restarting(machine.id))
    return;
  const bool keeps_available = cluster_.draw(3) == 0;
  cluster_.log("drain {}{}", machine.id, keeps_available ? " --keep-available" : "");
  drains_[machine.id] = {cluster_.now(), keeps_available, machine.serves(exclusive_service)};
  machine.last_copy_taken.clear();
  machine.drain({keeps_available ? OutagePolicy::refuse : OutagePolicy::avoid});
}

bool PlannedWork::follow(Machine& machine, OperatorDrain& drain) {
  if (!machine.is_on) return true;
  if (drain.resume_at) {
    if (cluster_.now() < *drain.resume_at || !machine.responds()) return false;
    machine.resume();
    return true;
  }
  const NodeDrain::DrainStatus status = machine.drain_status();
  if (!status.refusal.empty()) {
    ++cluster_.counts["refused drains"];
    return true;
  }
  if (!machine.is_drained() || machine.is_moving()) return false;
  const bool is_stuck =
      std::ranges::any_of(machine.moves(), [](const auto& move) { return !move.obstacle.empty(); });
  const bool is_plain = !is_stuck && status.warnings.empty();
  ++cluster_.counts[is_stuck ? "drains with a copy that cannot move" : "complete drains"];
  check_outcome(machine, is_plain, drain.keeps_available);
  if (is_plain && drain.had_exclusive && cluster_.disturbed_at < drain.began && runs_.empty() &&
      drains_.size() == 1 && cluster_.serving(exclusive_service) == 0)
    cluster_.violate(1, "the drain of " + machine.id + " traded a ready exclusive copy for one that is not");
  drain.resume_at = cluster_.now() + cluster_.draw(1s, 120s);
  return false;
}

// ---------------------------------------------------------------- jobs

void PlannedWork::start_job() {
  JobSpec spec{
      .work = RebootJob(),
      .batch = std::array{Batch{1}, Batch{50, true}, Batch{50, true}, Batch{100, true}}.at(cluster_.draw(4)),
      .max_failures = Batch{0},
      .timeout = job_timeout,
      .keeps_available = cluster_.draw(3) == 0};
  if (cluster_.draw(2) == 0)
    spec.work = UpgradeJob{.healthy_for = 0s, .timeout = job_timeout, .is_prepared = true};
  std::vector<std::string> ids;
  for (const Machine& machine : cluster_.machines)
    if (cluster_.draw(8) < (machine.is_coordinator ? 1U : 5U) && ids.size() < 8) ids.push_back(machine.id);
  if (ids.empty() || runs_.size() == 2 || cluster_.writer == nullptr) return;
  JobRecord job = plan_job(std::move(spec), ids, machines());
  job.id = std::to_string(++cluster_.counts["jobs"]);
  spread_copies(job, cluster_.survey());
  cluster_.log("job {}: {} {} --batch {}{}", job.id, kind_of(job.spec).name(), fmt::join(job.node_ids(), " "),
               job.batch_size(), job.spec.keeps_available ? " --keep-available" : "");
  runs_.emplace_back(std::move(job));
}

/// The writer keeps the job. Its successor has only the record, and reads the machines' outcomes again.
void PlannedWork::advance(Run& run) {
  const Instant now = cluster_.now();
  if (std::exchange(run.owned_since, cluster_.elected_at) != cluster_.elected_at) {
    run.guard = std::make_unique<ServiceGuard>(run.job, run.progress);
    for (auto& [index, turn] : run.turns) turn.has_returned = false;
  }
  for (const std::size_t index : std::set(run.progress.running()))
    if (const std::optional<CommandEnd> end = end_of(run, index)) {
      run.turns.at(index).has_returned = true;
      if (!run.guard->await(index, *end, now)) finish_turn(run, index, *end);
    }
  if (const auto request = run.guard->request(machines(), now))
    for (const ServiceGuard::Change& change :
         run.guard->take(cluster_.reserve({}, *request).value_or(Clearances()), now)) {
      if (!change.notice.empty())
        cluster_.log("job {} on {}: {}", run.job.id, run.job.nodes[change.index].id, change.notice);
      if (change.end) finish_turn(run, change.index, *change.end);
      run.progress.update(change.index);
    }
  run.progress.apply_stop_rules();
  start_due(run);
}

void PlannedWork::start_due(Run& run) {
  std::vector<std::size_t> due = run.progress.due();
  RestartingNodes restarting;
  for (const Run& other : runs_)
    for (const auto& [index, turn] : other.turns)
      if (&other != &run && !due.empty()) restarting.emplace(other.job.nodes[index].id, other.job.id);
  const OtherRestarts others(restarting, machines());
  std::erase_if(due, [&](std::size_t index) {
    const std::string& id = run.job.nodes[index].id;
    return drains_.contains(id) || obstacle_to_restart(id, machines(), others);
  });
  for (const std::size_t index : run.guard->admit(due, cluster_.now())) start_turn(run, index);
}

void PlannedWork::start_turn(Run& run, std::size_t index) {
  JobNode& node = run.job.nodes[index];
  Machine& machine = cluster_.machine(node.id);
  node.status = JobNodeStatus::running;
  run.progress.update(index);
  Turn& turn = run.turns[index] = {cluster_.now()};
  for (std::size_t service = 0; service < service_count; ++service)
    turn.was_ready.at(service) =
        machine.works(service) && cluster_.is_calm() &&
        holds_copy(cluster_.table->deployments[service], *find_node(cluster_.fleet, node.id));
  cluster_.log("job {} begins on {}", run.job.id, node.id);
  machine.last_copy_taken.clear();
  if (!machine.responds()) return finish_turn(run, index, {.error = "unreachable"});
  if (!traits_of(run.job.spec).reboots) return machine.stop(cluster_.draw(2s, 8s), false, true);
  if (!machine.reboot->start({.job = run.job.id,
                              .timeout_ms = job_timeout / 1ms,
                              .reboot = Value::object(),
                              .restart = RestartOptions::of(run.job.spec).to_value()}))
    finish_turn(run, index, {.error = "busy"});
}

std::optional<CommandEnd> PlannedWork::end_of(const Run& run, std::size_t index) {
  const Machine& machine = cluster_.machine(run.job.nodes[index].id);
  const Turn& turn = run.turns.at(index);
  if (turn.has_returned) return std::nullopt;
  if (!machine.responds())
    return cluster_.now() - turn.began < 3 * job_timeout ? std::nullopt
                                                         : std::optional(CommandEnd{.error = "lost"});
  if (!traits_of(run.job.spec).reboots) return CommandEnd{JobNodeStatus::done};
  const Value& ended = machine.saved_reboot["ended"];
  if (ended.is_null()) return std::nullopt;
  CommandEnd end{.status = ended["status"] == Value("done") ? JobNodeStatus::done : JobNodeStatus::failed,
                 .error = text_in(ended["error"])};
  read_job_texts(ended, "warnings", end.warnings).value();
  return end;
}

void PlannedWork::finish_turn(Run& run, std::size_t index, const CommandEnd& end) {
  JobNode& node = run.job.nodes[index];
  Machine& machine = cluster_.machine(node.id);
  node.status = end.status;
  node.add_warnings(end.warnings);
  run.progress.update(index);
  const bool is_done = end.status == JobNodeStatus::done;
  cluster_.log("job {} ends on {}: {} {}", run.job.id, node.id, is_done ? "ok" : end.error,
               fmt::join(node.warnings, "; "));
  ++cluster_.counts[is_done ? "successful restarts" : "failed restarts"];
  check_outcome(machine, is_done && node.warnings.empty(), run.job.spec.keeps_available);
  for (std::size_t service = 0; service < service_count && is_done && cluster_.is_calm(); ++service)
    if (run.turns.at(index).was_ready.at(service) && !machine.works(service) &&
        holds_copy(cluster_.table->deployments[service], *find_node(cluster_.fleet, node.id)))
      cluster_.violate(1, fmt::format("the restart of {} is ok, but {} is not ready again", node.id,
                                      service_names.at(service)));
  run.turns.erase(index);
}

}  // namespace p2p::sim
