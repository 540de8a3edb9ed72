#include "tests/simulation/services/stateful_story.hpp"

#include <algorithm>

#include "deploy/changes/copy_changes.hpp"
#include "deploy/changes/deployment_changes.hpp"
#include "tests/simulation/services/deployer.hpp"
#include "tests/simulation/services/drains.hpp"
#include "tests/simulation/services/faults.hpp"
#include "tests/simulation/services/restart_jobs.hpp"
#include "tests/simulation/services/rules.hpp"

namespace p2p::sim {
namespace {

constexpr const char* vault = "vault";

class StatefulStory {
 public:
  /// Every fourth seed has a program with an automatic port. Every third one names its machines.
  StatefulStory(std::uint64_t seed, History& history)
      : seed_(seed),
        world_(seed, history, {{.name = vault, .copies = seed % 3 == 0 ? 0U : 1U, .is_stateful = true}}) {}

  void play() {
    for (const auto chapter :
         {&StatefulStory::set_up, &StatefulStory::cause_events, &StatefulStory::add_empty_copy,
          &StatefulStory::lose_power, &StatefulStory::lose_disk, &StatefulStory::lose_machine})
      if (!has_failed()) (this->*chapter)();
  }

 private:
  [[nodiscard]] bool has_failed() const { return world_.history.has_failed(); }
  [[nodiscard]] Machine& home() const { return world_.cluster.machine(*world_.homes.begin()); }
  [[nodiscard]] Machine& worker_without_data() {
    const std::vector<Machine*> workers = world_.workers();
    return **std::ranges::find_if(workers,
                                  [&](const Machine* each) { return !world_.homes.contains(each->id); });
  }

  void step() {
    world_.step();
    faults_.tick();
    drains_.tick();
    jobs_.tick();
    deployer_.tick();
    shortfalls_.check(deployer_.workload, deployer_.is_deployed());
    if (!have_faults_ended_) return;
    jobs_.cancel_all();
    drains_.resume_all();
  }

  void pass(std::chrono::nanoseconds time) {
    for (const Instant end = world_.now() + time; world_.now() < end && !has_failed();) step();
  }

  void settle(const std::string& failure) {
    const Instant end = world_.now() + 4min + 6 * world_.runtime.stop_time;
    for (Instant differed_at = world_.now(); !has_failed() && world_.now() - differed_at <= 15s;) {
      step();
      std::string text = deployer_.is_idle() ? deployer_.difference() : "a change has not ended";
      for (const Machine* machine : world_.cluster.members())
        if (world_.host(*machine) == nullptr && world_.site(*machine).back_at != Instant::max())
          text = machine->id + " has not returned";
      if (text.empty()) continue;
      differed_at = world_.now();
      if (world_.now() > end) world_.history.fail(failure + ": " + text);
    }
  }

  void expect_problem(const Host* host, ProblemCode code, const std::string& naming, const char* situation) {
    const auto is_it = [&](const FeatureProblem& problem) {
      return problem.id.is(code) && problem.reason.contains(naming);
    };
    if (has_failed()) return;
    if (host == nullptr || std::ranges::none_of(host->node.problems(), is_it))
      return world_.history.fail(std::string("no problem says that ") + situation);
    world_.history.count(situation);
  }

  /// Makes the request to the writer, and fails the seed unless it succeeds.
  template <class Request>
  void order(auto method, const Request& request) {
    const Host* const writer = world_.writer();
    if (writer == nullptr) return world_.history.fail("there is no writer");
    world_.changed_at[vault] = world_.now();
    Reply<DeploymentPage> reply;
    std::invoke(method, writer->copy_changes(), vault, request, administrator(),
                reply.from(writer->node.machine));
    while (reply.is_awaited() && !has_failed()) {
      step();
      if (const auto page = reply.take(); page && !*page) world_.history.fail(page->error().message());
    }
  }

  void accept_loss(const Machine& machine) {
    world_.history.note("> accept the loss on " + machine.id);
    world_.accepted_losses.insert(machine.id);
    order(&CopyChanges::accept_loss, AcceptedLoss{machine.id});
  }

  void switch_off(Machine& machine) {
    world_.disturb(machine);
    world_.site(machine).back_at = Instant::max();
    ++world_.site(machine).boots;
    world_.cluster.cut_power(machine);
  }
  void switch_on(const Machine& machine) { world_.site(machine).back_at = world_.now(); }

  // ---------------------------------------------------------------- the chapters

  void set_up() {
    world_.cluster.advance(2s);
    for (std::uint64_t added = 0; added < seed_ / 2 % 3; ++added) {
      if (!world_.cluster.add_coordinator()) world_.history.fail("a coordinator cannot be added");
      world_.cluster.advance(2s);
    }
    settle("the first deployment does not settle");
    if (has_failed()) return;
    world_.last_lease_holder = home().id;  // Faults aims at that machine
    deployer_.update();
    settle("the first update does not settle");
    pass(15s);  // until the cluster is calm, so that the drain must announce its outage
    drains_.start(home());
    pass(20s);
  }

  void cause_events() {
    Dice& dice = world_.cluster.dice;
    for (const Instant end = world_.now() + 3min; world_.now() < end && !has_failed();) {
      pass(dice.one_in(5) ? dice.between(22s, 40s) : dice.between(0s, 6s));
      const std::size_t choice = dice.below(10);
      if (choice < 4)
        faults_.cause_one();
      else if (choice < 5)
        jobs_.start();
      else if (choice < 6)
        drains_.start(home());
      else
        deployer_.change_something();
    }
    have_faults_ended_ = true;
    faults_.repair_all();
    deployer_.wind_down();
    settle("the cluster does not settle");
  }

  /// The request accepts every risk but `data`. It selects another machine, instead of the holders or beside them.
  void add_empty_copy() {
    const Host* const writer = world_.writer();
    if (writer == nullptr) return world_.history.fail("there is no writer");
    const PackedVersion packed = pack_version(deployer_.workload, world_.runtime, {.number = 1'000});
    const PackageStore packages(writer->node.context.state.directory("packages").value());
    packages.add(packed.hash, 0, packed.archive, packed.archive.size()).value();
    DeploymentRequest request{.service = vault,
                              .package = packed.hash,
                              .select = {.nodes = {worker_without_data().id}},
                              .service_toml = packed.service_toml};
    if (world_.cluster.dice.one_in(2))
      std::ranges::copy(world_.homes, std::back_inserter(request.select.nodes));
    if (deployer_.workload.copies > 0) request.copies = WantedCopies{request.select.nodes.size()};
    request.accept.add(Risk::Kind::removal);
    request.accept.add(Risk::Kind::outage);
    Reply<DeploymentPage> reply;
    writer->changes().deploy(request, {}, administrator(), reply.from(writer->node.machine));
    while (reply.is_awaited() && !has_failed()) {
      step();
      const auto page = reply.take();
      if (page && *page) world_.history.fail("a plan starts a copy empty, although its data exists");
      if (page && !*page && !refused_risks(page->error()).empty())
        world_.history.count("an empty copy was refused");
    }
  }

  void lose_power() {
    switch_off(home());
    pass(seed_ % 8 == 1 ? 60min : 2min);
    expect_problem(world_.writer(), ProblemCode::stateful_copy_away, home().id,
                   "the machine with the data was off");
    switch_on(home());
    settle("the copy does not return with its machine");
  }

  void lose_disk() {
    Machine& machine = home();
    switch_off(machine);
    std::filesystem::remove(World::data_file(machine, vault));
    switch_on(machine);
    pass(90s);
    expect_problem(world_.host(machine), ProblemCode::stateful_data_missing, machine.id,
                   "a copy lacked its data");
    if (seed_ % 2 == 0)
      World::write_data(machine, vault);
    else
      accept_loss(machine);
    settle("the copy does not start after its data was restored or given up");
    world_.history.count(seed_ % 2 == 0 ? "data was put back" : "a loss was accepted");
  }

  void lose_machine() {
    Machine& former = home();
    Machine& next = worker_without_data();
    switch_off(former);
    pass(30s);
    world_.history.note("> move the copy from " + former.id + " to " + next.id);
    world_.homes.erase(former.id);
    world_.homes.insert(next.id);
    order(&CopyChanges::move, CopyMoveRequest{.node = next.id});
    pass(60s);
    expect_problem(world_.host(next), ProblemCode::stateful_data_missing, next.id,
                   "a moved copy waited for its data");
    World::write_data(next, vault);
    settle("the moved copy does not start");
    faults_.isolate(former, 90s);
    switch_on(former);
    pass(120s);
    settle("the former machine does not settle");
    if (std::filesystem::exists(former.disk.path() / "services" / vault))
      return world_.history.fail("the former machine keeps the service");
    world_.history.count("the former machine booted without a coordinator");
  }

  const std::uint64_t seed_;
  World world_;
  Faults faults_{world_};
  Drains drains_{world_};
  RestartJobs jobs_{world_};
  Deployer deployer_{world_, world_.workloads.front()};
  ShortfallWatch shortfalls_{world_};
  bool have_faults_ended_ = false;
};

}  // namespace

Simulation stateful_simulation() {
  return {
      .play = [](std::uint64_t seed, History& history) { StatefulStory(seed, history).play(); },
      .situations = {"a copy lacked its data", "a loss was accepted", "a moved copy waited for its data",
                     "a rollout succeeded", "a stateful copy started again with its data",
                     "an empty copy was refused", "data was put back", "planned work announced an outage",
                     "the former machine booted without a coordinator", "the machine with the data was off"},
      .least_seeds = 4};
}

}  // namespace p2p::sim
