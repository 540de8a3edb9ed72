// p2p_service_simulation: the real `deploy`, `leases` and `vars` run scripted services on simulated time. In each seed, an
// administrator deploys, sets variables, drains and reboots for three minutes, amid faults. testing/cluster/seeds.hpp describes the
// command line. The rules:
//
// 1. Planned work that reports plain success never takes the last ready copy, apart from an exclusive service's handover. A
//    restart succeeds only when the machine's services are ready again.
// 2. Exclusive copies never overlap, and one broken path costs no lease. Deployments change the failover time amid the faults.
//    The first exclusive version does not start before the ordinary one on another machine has ended.
// 3. When the faults end, every service soon has its copies, with the deployed version and the stored values. Then nothing moves.
// 4. Any shortfall of over a minute is listed as a problem.
// 5. Programs, which every fourth seed has, get their time to stop. Rollouts and rollbacks stop one copy at a time.
// 6. No copy is stopped, no rollout fails and no deployment is refused as a manual copy without a reason. A restore is
//    none for a copy that needs no lease.
// 7. A confirmed change is not lost. If it is reported as successful, the version has passed a health check on each machine, and
//    the copies have the value. No secret is logged.
// 8. A bad version that was deployed while its machines were off is rolled back when they return.
// 9. A rollout starts its version once on each machine.
// 10. A release command runs at most once for a deployment, only for a new version, and never beside another one of its service.
//     No copy starts a version before that version's command has succeeded.
//
// Rule 6 accepts any restart while a service is being changed or its machine has just returned. A rollback reloads a service that
// is no program even if its version still runs, and a machine that returns without a path to a coordinator starts the version in its
// folder even if that was rolled back meanwhile.
//
// With --stateful as the first argument, it plays data_simulation.hpp instead.
#include <algorithm>
#include <functional>
#include <list>

#include "testing/cluster/seeds.hpp"
#include "tests/simulation/services/data_simulation.hpp"
#include "tests/simulation/services/deployer.hpp"
#include "tests/simulation/services/drains.hpp"
#include "tests/simulation/services/faults.hpp"
#include "tests/simulation/services/restart_jobs.hpp"
#include "tests/simulation/services/rules.hpp"
#include "tests/simulation/services/variable_setter.hpp"

namespace p2p::sim {
namespace {

constexpr std::chrono::seconds time_of_faults = 3min, time_to_recover = 3min, time_at_rest = 40s;

class Story {
 public:
  Story(std::uint64_t seed, History& history)
      : seed_(seed),
        world_(seed, history,
               {{.name = "shop", .copies = 2, .reads_variables = true, .has_release = true},
                {.name = "mail", .copies = 1},
                {.name = "cron", .copies = 1, .is_exclusive = true, .has_release = true},
                {.name = "agent", .stops_first = true, .has_release = true}}) {
    for (const Workload& workload : world_.workloads) deployers_.emplace_back(world_, workload);
  }

  void play() {
    set_up();
    cause_events();
    end_faults();
    settle("the cluster does not settle");
    rest();
    if (seed_ % 2 == 0 && !has_failed()) turn_exclusive_on();
    variables_.check_logs();
  }

 private:
  [[nodiscard]] bool has_failed() const { return world_.history.has_failed(); }

  void set_up() {
    Cluster& cluster = world_.cluster;
    cluster.advance(2s);
    for (std::uint64_t added = 0; added < seed_ % 3; ++added) {
      if (!cluster.add_coordinator()) world_.history.fail("a coordinator cannot be added");
      cluster.advance(2s);
    }
    for (const Instant end = world_.now() + 1min;
         !variables_.is_idle() && world_.now() < end && !has_failed();) {
      world_.step();
      variables_.tick();
    }
    settle("the first deployments do not settle");
    faults_.take_backup();
    if (seed_ % 6 == 3 && !has_failed()) restore_calm_cluster();
    if (world_.runtime.are_programs && !has_failed()) stop_programs();
    if (world_.runtime.are_programs && !has_failed()) interrupt_releases();
    if (seed_ % 4 == 1 && !has_failed()) roll_back_update();
    if (seed_ % 4 == 2 && !has_failed()) deploy_to_absent_machines();
    if (seed_ % 8 == 3 && !has_failed()) isolate_lease_holder();
    cluster.set_random_faults(cluster.dice.one_in(3));
  }

  /// Later on, other events could explain why a copy stops.
  void restore_calm_cluster() {
    world_.is_restore_the_only_event = true;
    faults_.restore();
    pass(25s);
    world_.is_restore_the_only_event = false;
    settle("the restored cluster does not settle");
  }

  /// Rule 5 is strict only while there is no trouble, which is rare later on.
  void stop_programs() {
    for (Deployer& deployer : deployers_) {
      if (deployer.workload.stops_first) deployer.update();
      if (deployer.workload.is_exclusive) deployer.remove();
    }
    pass(std::min<std::chrono::seconds>(world_.runtime.stop_time + 10s, 50s));
  }

  /// The administrator of the service that is deployed to w1 and w2 by name.
  Deployer& agent() { return deployers_.back(); }

  void await_change(const Deployer& deployer) {
    for (const Instant end = world_.now() + 2min; !deployer.is_idle() && world_.now() < end && !has_failed();)
      step();
  }

  void roll_back_update() {
    agent().update();
    await_change(agent());
    agent().roll_back();
    await_change(agent());
  }

  void deploy_to_absent_machines() {
    for (const char* id : {"w1", "w2"}) {
      Machine& machine = world_.cluster.machine(id);
      world_.disturb(machine);
      world_.restart(machine, 20s);
    }
    pass(10s);
    agent().update(world_.cluster.dice.pick<Behaviour>(
        {Behaviour::fails_to_start, Behaviour::unhealthy, Behaviour::crashes}));
    settle("the cluster does not settle after its machines have returned");
  }

  /// Random faults rarely meet a release command.
  void interrupt_releases() {
    Cluster& cluster = world_.cluster;
    const auto take_down = [&](Machine& machine, bool loses_power) {
      world_.disturb(machine);
      world_.site(machine).back_at = world_.now() + cluster.dice.between(1s, 30s);
      if (!loses_power) return cluster.crash(machine);
      ++world_.site(machine).boots;
      cluster.cut_power(machine);
    };
    during_release({10s, true}, [&](Machine& machine) { take_down(machine, false); });
    during_release({20s, false}, [&](Machine& machine) { take_down(machine, true); });
    during_release({10s, cluster.dice.one_in(2)}, [&](Machine&) {
      if (cluster.writer() == nullptr) return;
      take_down(*cluster.writer(), cluster.dice.one_in(2));
      world_.history.count("the writer died during a release command");
    });
    during_release({2min, false}, [&](Machine& machine) {
      faults_.isolate(machine, 100s);
      await_change(agent());
      if (world_.writer() != nullptr && agent().is_idle()) agent().update();
    });
    if (seed_ % 8 == 0 && !has_failed()) deploy_to_absent_machines();
  }

  void during_release(const ReleaseScript& script, const std::function<void(Machine&)>& fault) {
    settle("the cluster does not settle before a release command");
    if (has_failed()) return;
    world_.next_release = script;
    agent().update();
    for (const Instant end = world_.now() + 1min; world_.next_release && !has_failed();) {
      step();
      if (world_.now() > end) world_.history.fail("a release command does not start");
    }
    if (has_failed()) return;
    fault(*world_.releases.back().machine);
    settle("the cluster does not settle after a release command");
  }

  /// Random faults rarely hit the holder for longer than its lease.
  void isolate_lease_holder() {
    faults_.isolate(world_.cluster.machine(world_.last_lease_holder), 45s);
    pass(45s);
  }

  void step() {
    world_.step();
    faults_.tick();
    drains_.tick();
    jobs_.tick();
    variables_.tick();
    for (Deployer& deployer : deployers_) {
      deployer.tick();
      shortfalls_.check(deployer.workload, deployer.is_deployed());
    }
    if (!have_faults_ended_) return;
    jobs_.cancel_all();
    drains_.resume_all();
  }

  void pass(std::chrono::nanoseconds time) {
    for (const Instant end = world_.now() + time; world_.now() < end && !has_failed();) step();
  }

  /// In bursts, so that some events overlap and others meet a calm cluster. Seeds differ in how many of them are faults.
  void cause_events() {
    Dice& dice = world_.cluster.dice;
    const auto faults_in_ten = dice.pick<std::size_t>({0, 3, 3, 6});
    for (const Instant end = world_.now() + time_of_faults; world_.now() < end && !has_failed();) {
      pass(dice.one_in(5) ? dice.between(22s, 40s) : dice.between(0s, 6s));
      if (dice.below(10) < faults_in_ten)
        faults_.cause_one();
      else
        administer(dice);
    }
    pass(20s);
  }

  void administer(Dice& dice) {
    const std::size_t choice = dice.below(10);
    if (choice < 2) return jobs_.start();
    if (choice < 4)
      return drains_.start(*dice.pick(dice.one_in(5) ? world_.cluster.members() : world_.workers()));
    if (choice < 6) return variables_.change_something();
    std::next(deployers_.begin(), static_cast<std::ptrdiff_t>(dice.below(deployers_.size())))
        ->change_something();
  }

  /// Sometimes a machine stays dead.
  void end_faults() {
    world_.history.note("the faults end");
    have_faults_ended_ = true;
    faults_.repair_all();
    variables_.wind_down();
    for (Deployer& deployer : deployers_) deployer.wind_down();
    if (!world_.cluster.dice.one_in(5)) return;
    Machine& lost = world_.cluster.machine("w3");
    world_.disturb(lost);
    world_.site(lost).back_at = Instant::max();
    world_.cluster.cut_power(lost);
  }

  /// Empty if the cluster is as the administrator wants it.
  [[nodiscard]] std::string difference() {
    for (const Machine* machine : world_.cluster.members())
      if (world_.host(*machine) == nullptr && world_.site(*machine).back_at != Instant::max())
        return machine->id + " has not returned";
    if (!variables_.is_idle()) return "a change of a variable has not ended";
    for (const Deployer& deployer : deployers_) {
      if (!deployer.is_idle()) return "a change of " + deployer.workload.name + " has not ended";
      if (std::string text = deployer.difference(); !text.empty()) return text;
    }
    return variables_.difference();
  }

  /// The cluster must be as wanted for a while, because its nodes notice the last faults late. Programs may have to stop several
  /// times in a row. A restore may have lost a package, for which a rollback then waits in vain.
  void settle(const std::string& failure) {
    const std::chrono::seconds time_to_notice = have_faults_ended_ ? 15s : 0s;
    const std::chrono::seconds time_for_lost_package = world_.restored_at == Instant{} ? 0s : 10min;
    // A machine that stays dead cannot report the end of its release command.
    const std::chrono::seconds time_for_lost_release =
        have_faults_ended_ && world_.runtime.are_programs ? 17min : 0s;
    const Instant end = world_.now() + time_to_recover + time_for_lost_package +
                        6 * world_.runtime.stop_time + time_for_lost_release;
    for (Instant differed_at = world_.now(); !has_failed() && world_.now() - differed_at <= time_to_notice;) {
      step();
      const std::string text = difference();
      if (text.empty()) continue;
      differed_at = world_.now();
      if (world_.now() > end) world_.history.fail(failure + ": " + text);
    }
  }

  void rest() {
    const Instant settled_at = world_.now();
    pass(time_at_rest);
    if (world_.moved_at > settled_at) world_.history.fail("a copy has moved after the cluster had settled");
    if (const std::string text = difference(); !text.empty())
      world_.history.fail("the cluster had settled, but now " + text);
  }

  /// It comes last, because a fault or a rollback would let the ordinary version run beside another copy.
  void turn_exclusive_on() {
    Deployer& cron =
        *std::ranges::find_if(deployers_, [](const Deployer& each) { return each.workload.is_exclusive; });
    for (const auto& [node, is_exclusive] : {std::pair("w1", false), std::pair("w2", true)}) {
      if (has_failed() || world_.writer() == nullptr) return;
      world_.last_lease_holder.clear();
      cron.move_to(node, is_exclusive);
      settle("the cluster does not settle after `exclusive` has changed");
    }
    if (world_.last_lease_holder == "w2")
      world_.history.count("an exclusive version replaced an ordinary one");
  }

  const std::uint64_t seed_;
  World world_;
  Faults faults_{world_};
  Drains drains_{world_};
  RestartJobs jobs_{world_};
  VariableSetter variables_{world_};
  std::list<Deployer> deployers_;
  ShortfallWatch shortfalls_{world_};
  bool have_faults_ended_ = false;
};

/// The rare ones need more seeds than an ordinary run has time for.
std::vector<std::string> situations(bool with_rare_ones) {
  std::vector<std::string> all{"a change of a variable was undone",
                               "a copy got a new value",
                               "a deployment was refused while a release command ran",
                               "a drain moved all copies",
                               "a job waited for another copy",
                               "a lease expired",
                               "a lease moved",
                               "a machine was rebooted",
                               "a node was upgraded",
                               "a program was stopped for an update",
                               "a release command died with its machine",
                               "a release command failed",
                               "a release command outlived its node",
                               "a release command succeeded",
                               "a rollout succeeded",
                               "a rollout was rolled back",
                               "a service was removed",
                               "a stop-first service was stopped for an update",
                               "a version on trial was rolled back",
                               "an earlier version was restored",
                               "an exclusive version replaced an ordinary one",
                               "missing copies were listed as a problem",
                               "the writer died during a release command"};
  if (with_rare_ones)
    all.insert(all.end(), {"a copy was stopped after another one had replaced it",
                           "a drain left a copy that could not move", "a drain was refused",
                           "a planned restart failed", "another coordinator was elected",
                           "planned work announced an outage", "the coordinator was restored from a backup",
                           "the holder of a lease needed a relay", "the writer changed during a rollout"});
  return all;
}

}  // namespace
}  // namespace p2p::sim

int main(int count, char** arguments) {
  using namespace p2p::sim;
  if (count > 1 && std::string_view(arguments[1]) == "--stateful")
    return run_seeds(data_simulation(), {arguments + 1, static_cast<std::size_t>(count - 1)});
  const bool is_long = count == 2 && std::string_view(arguments[1]) == "--long";
  const Simulation simulation{
      .play = [](std::uint64_t seed, History& history) { Story(seed, history).play(); },
      .situations = situations(is_long),
      .least_seeds = 5};
  return run_seeds(simulation, {arguments, static_cast<std::size_t>(count)});
}
