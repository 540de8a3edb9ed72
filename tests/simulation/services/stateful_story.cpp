#include "tests/simulation/services/stateful_story.hpp"

#include <algorithm>

#include "deploy/changes/copy_changes.hpp"
#include "tests/simulation/services/data_story.hpp"
#include "tests/simulation/services/deployer.hpp"
#include "tests/simulation/services/restart_jobs.hpp"
#include "tests/simulation/services/rules.hpp"

namespace p2p::sim {
namespace {

class StatefulStory final : DataStory {
 public:
  /// Every fourth seed has a program with an automatic port. Every third one names its machines.
  StatefulStory(std::uint64_t its_seed, History& history, Data data)
      : DataStory(its_seed, history, its_seed % 3 == 0 ? 0 : 1, data) {}

  void play() {
    std::vector chapters{&StatefulStory::set_up, &StatefulStory::cause_events, &StatefulStory::add_empty_copy,
                         &StatefulStory::lose_power};
    if (workload().data == Data::declared)
      chapters.insert(chapters.end(), {&StatefulStory::lose_disk, &StatefulStory::lose_machine});
    else
      chapters.insert(chapters.end(), {&StatefulStory::boot_alone, &StatefulStory::boot_with_empty_disk});
    for (const auto chapter : chapters)
      if (!has_failed()) (this->*chapter)();
  }

 private:
  void step() override {
    DataStory::step();
    jobs_.tick();
    deployer_.tick();
    shortfalls_.check(workload(), deployer_.is_deployed());
    if (!have_faults_ended_) return;
    jobs_.cancel_all();
    drains.resume_all();
  }

  void settle(const std::string& failure) {
    await(failure, 15s,
          [this] { return deployer_.is_idle() ? deployer_.difference() : "a change has not ended"; });
  }

  // ---------------------------------------------------------------- the chapters

  void set_up() {
    // Three coordinators are slow to simulate, so only one kind of service has them in the first rounds.
    add_coordinators((workload().data == Data::declared ? seed : seed - 1) / 2 % 3);
    // Both copies are planned before there is any data.
    if (workload().copies == 0)
      for (const char* id : {"w1", "w2"}) world.data.permit_empty_start(world.cluster.machine(id));
    settle("the first deployment does not settle");
    if (has_failed()) return;
    world.last_lease_holder = home().id;  // Faults aims at that machine
    deployer_.update();
    settle("the first update does not settle");
    pass(15s);  // until the cluster is calm, so that the drain must announce its outage
    drains.start(home());
    pass(20s);
  }

  void cause_events() {
    for (const Instant end = world.now() + 3min; world.now() < end && !has_failed();) {
      pass(dice.one_in(5) ? dice.between(22s, 40s) : dice.between(0s, 6s));
      const std::size_t choice = dice.below(10);
      if (choice < 4)
        faults.cause_one();
      else if (choice < 5)
        jobs_.start();
      else if (choice < 6)
        drains.start(home());
      else
        deployer_.change_something();
    }
    have_faults_ended_ = true;
    faults.repair_all();
    deployer_.wind_down();
    settle("the cluster does not settle");
  }

  /// The request selects another machine, instead of the holders or beside them.
  void add_empty_copy() {
    DeploymentRequest request{.select = {.nodes = {worker_without_data().id}}};
    if (dice.one_in(2)) std::ranges::copy(world.data.homes(), std::back_inserter(request.select.nodes));
    if (workload().copies > 0) request.copies = WantedCopies{request.select.nodes.size()};
    if (!is_refused_for_data(deploy("deploy an empty copy", {.number = 1'000}, request)))
      world.history.fail("a plan with an empty copy is not refused for its data");
    count("an empty copy was refused after the faults");
  }

  void lose_power() {
    switch_off(home());
    pass(seed % 8 == 2 && workload().data == Data::declared ? 60min : 2min);
    // A named machine is never replaced, so only a declared service needs a problem that explains it.
    if (workload().data == Data::declared || workload().copies > 0)
      expect_problem(world.writer(), ProblemCode::stateful_copy_away, home(),
                     "the machine with the data was off");
    switch_on(home());
    settle("the copy does not return with its machine");
  }

  void lose_disk() {
    Machine& machine = home();
    switch_off(machine);
    DataFolders::erase(machine, vault);
    switch_on(machine);
    pass(90s);
    expect_problem(world.host(machine), ProblemCode::stateful_data_missing, machine,
                   "a copy lacked its data");
    if (seed % 2 == 0) {
      world.data.write(machine, vault);
    } else {
      world.data.permit_empty_start(machine);
      expect_success(accept_loss(machine));
    }
    settle("the copy does not start after its data was restored or given up");
    count(seed % 2 == 0 ? "data was put back" : "a loss was accepted");
  }

  void lose_machine() {
    Machine& former = home();
    Machine& next = worker_without_data();
    switch_off(former);
    pass(30s);
    world.data.give_up(former);
    world.data.expect_on(next);
    expect_success(
        ask("move the copy from " + former.id + " to " + next.id, [&](const Host& writer, Done done) {
          writer.copy_changes().move(vault, {.node = next.id}, administrator(), std::move(done));
        }));
    pass(60s);
    expect_problem(world.host(next), ProblemCode::stateful_data_missing, next,
                   "a moved copy waited for its data");
    world.data.write(next, vault);
    settle("the moved copy does not start");
    faults.isolate(former, 90s);
    switch_on(former);
    pass(120s);
    settle("the former machine does not settle");
    if (std::filesystem::exists(former.disk.path() / "services" / vault))
      return world.history.fail("the former machine keeps the service");
    count("the former machine booted without a coordinator");
  }

  void boot_alone() {
    Machine& machine = home();
    switch_off(machine);
    faults.isolate(machine, 90s);
    switch_on(machine);
    pass(85s);
    if (const Host* const host = world.host(machine);
        host == nullptr || host->ready_process(vault) == nullptr)
      return world.history.fail("the copy does not start without a coordinator");
    count("a copy started without a coordinator");
    settle("the cluster does not settle after the machine was cut off");
  }

  void boot_with_empty_disk() {
    Machine& machine = home();
    switch_off(machine);
    DataFolders::erase(machine, vault);
    world.data.permit_empty_start(machine);
    switch_on(machine);
    settle("the copy does not start with an empty folder");
    expect_problem(world.writer(), ProblemCode::data_lost, machine, "a copy had lost its data");
  }

  RestartJobs jobs_{world};
  Deployer deployer_{world, workload()};
  ShortfallWatch shortfalls_{world};
  bool have_faults_ended_ = false;
};

}  // namespace

void play_stateful_story(std::uint64_t seed, History& history, Data data) {
  StatefulStory(seed, history, data).play();
}

std::vector<std::string> stateful_story_situations(Data data) {
  std::vector<std::string> all{"a copy started again with its data",
                               "an empty copy was refused after the faults",
                               "the machine with the data was off"};
  if (data == Data::declared)
    all.insert(all.end(),
               {"a copy lacked its data", "a loss was accepted", "a moved copy waited for its data",
                "data was put back", "the former machine booted without a coordinator"});
  else
    all.insert(all.end(), {"a copy had lost its data", "a copy started without a coordinator"});
  return all;
}

}  // namespace p2p::sim
