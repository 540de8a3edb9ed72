#include "tests/simulation/services/placement_story.hpp"

#include <algorithm>
#include <array>

#include "deploy/changes/deployment_changes.hpp"
#include "tests/simulation/services/data_story.hpp"
#include "tests/simulation/services/reply.hpp"

namespace p2p::sim {
namespace {

/// Of the machine with the data, while a plan is made.
enum class Condition { on, off, just_off, frozen, cut_off, slow_disk };
constexpr std::array<std::string_view, 6> condition_names{"on",     "off",     "just switched off",
                                                          "frozen", "cut off", "slow to read its disk"};
constexpr std::array conditions_after_rebuild{Condition::on, Condition::off, Condition::frozen,
                                              Condition::slow_disk};
/// Longer than `replace_after` and the start of a replacement.
constexpr std::chrono::seconds time_to_replace{50};

std::string holder_situation(Condition condition, bool is_rebuilt) {
  return std::string(is_rebuilt ? "after a rebuild, " : "") +
         "a plan was made while the data's machine was " +
         std::string(condition_names.at(static_cast<std::size_t>(condition)));
}

class PlacementStory final : DataStory {
 public:
  /// Every third seed names its machine, and the others ask for one copy among the machines with a label.
  PlacementStory(std::uint64_t its_seed, History& history, Data data)
      : DataStory(its_seed, history, 1, data), names_machine_(its_seed % 3 == 0) {}

  void play() {
    label_workers();
    add_coordinators((seed - 1) / 2 % 3);
    world.data.do_copies_write = workload().data != Data::unstated;
    expect_success(deploy("deploy", next_version(), one_copy_on(*world.workers().front())));
    settle("the first deployment does not settle");
    if (workload().data == Data::disposable) return move_freely("a copy with files");
    if (workload().data == Data::unstated) write_first_file();
    for (const Episode& episode : draw_episodes()) {
      if (has_failed()) return;
      turn_ = episode.turn;
      (this->*episode.play)();
      return_to_one_copy();
    }
  }

 private:
  struct Episode {
    void (PlacementStory::*play)();
    std::uint64_t turn = 0;  // chooses the condition
  };

  /// A machine that was frozen catches up with its rollouts afterwards.
  void step() override {
    DataStory::step();
    for (const Machine* machine : world.cluster.members())
      if (!machine->responds()) world.disturb(*machine);
  }

  /// Two seeds share all episodes. Neighbours in this list get different conditions, so these two also have all conditions.
  [[nodiscard]] std::vector<Episode> draw_episodes() const {
    using Story = PlacementStory;
    const std::uint64_t pair = (seed - 1) / 2;
    std::vector<Episode> all;
    for (const auto play :
         {&Story::select_another, &Story::select_a_second, &Story::scale_up, &Story::roll_back_move,
          &Story::roll_back_scaling, &Story::remove_and_deploy, &Story::remove_and_select_another,
          &Story::rebuild, &Story::rebuild, &Story::rebuild, &Story::rebuild, &Story::rebuild_without_holder,
          &Story::scale_up_without_room, &Story::drain, &Story::take_label, &Story::fail_copy})
      all.push_back({play, pair + all.size()});
    Dice shared(pair);
    for (std::size_t left = all.size(); left > 1; --left) std::swap(all[shared.below(left)], all[left - 1]);
    const auto middle = all.begin() + std::ssize(all) / 2;
    return seed % 2 == 0 ? std::vector(middle, all.end()) : std::vector(all.begin(), middle);
  }

  // ---------------------------------------------------------------- requests

  Version next_version() { return version_ = {version_.number + 1}; }

  [[nodiscard]] DeploymentRequest one_copy_on(const Machine& machine) const {
    if (names_machine_) return {.select = {.nodes = {machine.id}}};
    return {.select = {.labels = {"disk=ssd"}}, .copies = WantedCopies{1}, .replace_unhealthy = 20s};
  }

  [[nodiscard]] DeploymentRequest copies_on(std::vector<std::string> ids) const {
    DeploymentRequest request{.select = {.nodes = std::move(ids)}};
    if (!names_machine_) request.copies = WantedCopies{request.select.nodes.size()};
    return request;
  }

  Page deploy_accepting_data(const std::string& what, const Version& version, DeploymentRequest request) {
    for (const Machine* machine : world.workers())
      if (request.select.nodes.empty() || std::ranges::count(request.select.nodes, machine->id) > 0)
        world.data.permit_empty_start(*machine);
    request.accept.add(Risk::Kind::data);
    return deploy(what + " --accept data", version, std::move(request));
  }

  /// If the node does not refuse it, DataFolders judges what follows.
  void propose(const std::string& what, const Version& version, const DeploymentRequest& request) {
    Page page = deploy(what, version, request);
    if (is_refused_for_data(page)) {
      count(what + " was refused");
      if (dice.one_in(2)) return;
      page = deploy_accepting_data(what, version, request);
      if (is_refused_for_data(page))
        world.history.fail("`data` was accepted, but: " + page.error().message());
      if (page) count("a plan ran after `data` was accepted");
    }
    if (page) pass(dice.between(0s, time_to_replace));
  }

  void roll_back(const std::string& what) {
    const Page page = ask("roll back", [](const Host& writer, Done done) {
      writer.changes().roll_back(vault, {}, administrator(), std::move(done));
    });
    if (page)
      pass(time_to_replace);
    else if (page.error().detail()["reason"] == Value("stateful"))
      count(what + " was refused");
  }

  void remove() {
    expect_success(ask("remove", [](const Host& writer, Done done) {
      writer.changes().remove(vault, false, {}, administrator(), std::move(done));
    }));
    pass(dice.between(0s, 20s) + (dice.one_in(2) ? world.runtime.stop_time : 0s));
  }

  // ---------------------------------------------------------------- machines

  void label_workers() {
    for (Machine* machine : world.workers()) machine->labels = {{"disk", "ssd"}};
  }

  /// A writer that has restarted has no earlier reports of the machine.
  void put_home_in(Condition condition, bool is_rebuilt = false) {
    Machine& machine = home();
    world.disturb(machine);
    if (condition == Condition::off || condition == Condition::just_off) switch_off(machine);
    if (condition == Condition::frozen) world.cluster.freeze(machine, 40s);
    if (condition == Condition::cut_off) faults.isolate(machine, 70s);
    if (condition == Condition::slow_disk) world.site(machine).has_slow_disk = true;
    if (condition == Condition::off && dice.one_in(2)) world.restart(*world.cluster.writer(), 2s);
    if (condition == Condition::off) pass(40s);
    if (condition == Condition::frozen || condition == Condition::cut_off) pass(dice.between(0s, 12s));
    count(holder_situation(condition, is_rebuilt));
  }

  void put_home_in_next_condition() { put_home_in(static_cast<Condition>(turn_ % condition_names.size())); }

  [[nodiscard]] Machine& running_machine() {
    const std::vector<const Process*> serving = world.serving(vault);
    return serving.empty() ? home() : *serving.front()->launch.machine;
  }

  /// Until no rollout runs, and all processes serve. `copies`: their number, if it is known.
  void settle(const std::string& failure, std::optional<std::size_t> copies = 1) {
    await(failure, 5s, [&]() -> std::string {
      const Host* const writer = world.writer();
      if (writer == nullptr || writer->is_rolling(vault)) {
        world.changed_at[vault] = world.now();
        return "the rollout has not ended";
      }
      const std::size_t serving = world.serving(vault).size();
      if (std::cmp_not_equal(std::ranges::count_if(world.processes, &Process::is_active), serving))
        return "a process does not serve";
      return serving == copies.value_or(serving) ? "" : std::to_string(serving) + " copies serve";
    });
  }

  void repair() {
    faults.repair_all();
    drains.resume_all();
    label_workers();
    for (const Machine* machine : world.workers()) {
      world.site(*machine).defects.clear();
      world.site(*machine).has_slow_disk = false;
    }
  }

  void drop_copies_except(const Machine& kept) {
    expect_success(deploy_accepting_data("keep one copy", next_version(), copies_on({kept.id})));
    settle("the other copies do not end");
  }

  /// Ends an episode. If several machines have data by now, the administrator gives up that of those without a copy.
  void return_to_one_copy() {
    repair();
    settle("the cluster does not settle", std::nullopt);
    if (has_failed()) return;
    Machine& kept = running_machine();
    if (world.serving(vault).size() > 1) drop_copies_except(kept);
    world.data.end_permits();
    expect_success(deploy("deploy one copy with its data", next_version(), one_copy_on(kept)));
    settle("the copy does not return to its data");
    for (const Machine* machine : world.workers()) {
      if (has_failed() || machine == &kept || !world.data.homes().contains(machine->id)) continue;
      // A new cluster has no record of files without a copy on a machine that it could not ask.
      const Page page = accept_loss(*machine);
      const bool is_unknown = !page && page.error().code() == Errc::not_found;
      if (!is_unknown) expect_success(page);
      if (is_unknown || dice.one_in(2)) DataFolders::erase(*machine, vault);
    }
  }

  // ---------------------------------------------------------------- plans

  void select_another() {
    put_home_in_next_condition();
    propose("a deployment to another machine", next_version(), copies_on({worker_without_data().id}));
  }

  void select_a_second() {
    put_home_in_next_condition();
    propose("a deployment to a second machine", next_version(),
            copies_on({home().id, worker_without_data().id}));
  }

  /// As `deploy scale` does.
  void scale_up() {
    if (names_machine_) return;
    put_home_in_next_condition();
    propose("a second copy", version_, {.keeps_selection = true, .copies = WantedCopies{2}});
  }

  /// The plan has no machine for the second copy, which would be placed as soon as one can take it.
  void scale_up_without_room() {
    if (names_machine_) return;
    const bool are_off = dice.one_in(2);
    for (Machine* machine : world.workers()) {
      if (machine == &home()) continue;
      if (are_off)
        switch_off(*machine);
      else
        machine->labels.clear();
    }
    pass(15s);
    propose("a second copy without a machine", version_,
            {.keeps_selection = true, .copies = WantedCopies{2}});
    repair();
    pass(15s);
  }

  /// The administrator deletes the files that are left on a machine. The cluster may not have noticed that yet.
  void clean_up(const Machine& machine) {
    world.history.note("> delete the files on " + machine.id);
    world.data.end_permits();
    world.data.give_up(machine);
    DataFolders::erase(machine, vault);
    pass(dice.between(0s, 30s));
  }

  void roll_back_move() {
    const Machine& former = home();
    // A rollback to a selection by labels can leave the copy where it is.
    if ((seed - 1) / 2 % 2 == 0) {
      expect_success(deploy("name the machine", next_version(), copies_on({former.id})));
      settle("naming the machine does not settle");
    }
    expect_success(deploy_accepting_data("move", next_version(), copies_on({worker_without_data().id})));
    settle("an accepted move does not settle");
    if (has_failed()) return;
    expect_problem(world.writer(), ProblemCode::data_left_behind, former,
                   "an accepted plan left data behind");
    clean_up(former);
    put_home_in_next_condition();
    roll_back("a rollback to another machine");
  }

  void roll_back_scaling() {
    const Machine &first = home(), &second = worker_without_data();
    expect_success(deploy_accepting_data("add a copy", next_version(), copies_on({first.id, second.id})));
    settle("an accepted second copy does not settle", 2);
    drop_copies_except(first);
    if (has_failed()) return;
    clean_up(second);
    put_home_in_next_condition();
    roll_back("a rollback to two copies");
  }

  void remove_and_deploy() {
    remove();
    put_home_in_next_condition();
    propose("the same selection", next_version(), one_copy_on(home()));
  }

  void remove_and_select_another() {
    remove();
    put_home_in_next_condition();
    propose("a deployment after a removal", next_version(), copies_on({worker_without_data().id}));
  }

  // ---------------------------------------------------------------- events that move other copies

  void expect_copy_at_home(const std::string& situation) {
    pass(time_to_replace);
    if (!std::filesystem::exists(home().disk.path() / "services" / vault))
      world.history.fail("the copy was removed from the machine with its data");
    if (!names_machine_) count(situation);
  }

  void drain() {
    drains.start(home(), Drains::Outage::accepted);
    expect_copy_at_home("a copy stayed on a drained machine");
  }

  void take_label() {
    world.history.note("> take the label from " + home().id);
    home().labels.clear();
    expect_copy_at_home("a copy stayed on a machine without the label");
  }

  void fail_copy() {
    world.history.note("the copy on " + home().id + " fails");
    world.disturb(home());
    world.site(home()).defects[vault] =
        dice.one_in(2) && !names_machine_ ? Defect::fails_to_start : Defect::unhealthy;
    expect_copy_at_home("a failing copy stayed");
  }

  // ---------------------------------------------------------------- a rebuilt cluster

  /// Files that were given up would count as data again, so they are deleted first.
  void replace_coordinators(const Machine* late) {
    const std::vector<Machine*> workers = world.workers();
    world.cluster.found_anew();
    for (Machine* machine : workers) {
      if (machine != &home()) DataFolders::erase(*machine, vault);
      world.disturb(*machine);
      if (machine != late) world.cluster.join(*machine);
    }
    pass(dice.between(3s, 20s));
  }

  /// It selects another machine, that one beside the one with the data, or leaves the choice to the writer.
  /// `return_to_one_copy` does the latter while all machines are on.
  void deploy_after_rebuild(bool may_leave_choice) {
    const Machine& other = worker_without_data();
    const std::array requests{copies_on({other.id}), copies_on({other.id, home().id}), one_copy_on(other)};
    propose("a deployment after a rebuild", dice.one_in(2) ? version_ : next_version(),
            requests.at(dice.below(may_leave_choice ? 3 : 2)));
  }

  void rebuild() {
    const Condition condition = conditions_after_rebuild.at(turn_ % conditions_after_rebuild.size());
    const bool is_declared = workload().data == Data::declared;
    if ((is_declared || condition == Condition::on) && dice.one_in(3)) {
      remove();
      settle("the removal does not settle", 0);
    }
    replace_coordinators(nullptr);
    Machine& holder = home();
    put_home_in(condition, true);
    if (is_declared || condition == Condition::on || condition == Condition::slow_disk)
      return deploy_after_rebuild(condition != Condition::on);
    deploy_without_answer_of(holder);
  }

  /// Nothing says that an unstated service has files anywhere, so a machine that cannot be asked does not hold up its first
  /// deployment.
  void deploy_without_answer_of(const Machine& holder) {
    const Machine& other = worker_without_data();
    const Page page = deploy_unaware(copies_on({other.id}));
    if (is_refused_for_data(page)) return;
    expect_success(page);
    pass(dice.between(0s, time_to_replace));
    repair();
    settle("the cluster does not settle after the machine has returned");
    expect_problem(world.writer(), ProblemCode::data_left_behind, holder,
                   "a machine that was not asked had data");
  }

  Page deploy_unaware(const DeploymentRequest& request) {
    for (const Machine* machine : world.workers()) world.data.permit_empty_start(*machine);
    return deploy("deploy in the new cluster", next_version(), request);
  }

  void rebuild_without_holder() {
    Machine& holder = home();
    replace_coordinators(&holder);
    expect_success(deploy_unaware(one_copy_on(worker_without_data())));
    settle("the deployment in the new cluster does not settle");
    world.disturb(holder);
    world.cluster.join(holder);
    settle("the cluster does not settle after the last machine has joined");
    expect_problem(world.writer(), ProblemCode::data_left_behind, holder, "a machine joined late with data");
  }

  // ---------------------------------------------------------------- copies that may move

  void move_freely(const std::string& copy) {
    if (names_machine_) return;
    for (const bool is_drain : {true, false}) {
      if (has_failed()) return;
      Machine& former = running_machine();
      if (is_drain)
        drains.start(former, Drains::Outage::accepted);
      else
        switch_off(former);
      pass(time_to_replace);
      const std::vector<const Process*> serving = world.serving(vault);
      if (serving.empty() || (!is_drain && serving.front()->launch.machine == &former))
        world.history.fail(copy + " has not moved");
      repair();
      settle("the cluster does not settle after a copy has moved");
      if (!has_failed() && &running_machine() == &former) world.history.fail(copy + " has not moved");
    }
    count(copy + " moved");
  }

  /// A drain follows the first file at once, or else the machine dies before its node has looked at the folder.
  void write_first_file() {
    move_freely("a copy without files");
    if (has_failed()) return;
    Machine& first = running_machine();
    world.data.do_copies_write = true;
    world.data.write(first, vault);
    if (seed % 2 == 0) {
      drains.start(first, Drains::Outage::accepted);
      expect_copy_at_home("a drain found the first file");
    } else {
      switch_off(first);
      for (const Machine* machine : world.workers()) world.data.permit_empty_start(*machine);
      pass(time_to_replace);
      switch_on(first);
      settle("the cluster does not settle after the machine has returned");
      if (!has_failed() && &running_machine() != &first)
        expect_problem(world.writer(), ProblemCode::data_left_behind, first,
                       "a machine died with a file that it had not reported");
    }
    return_to_one_copy();
  }

  const bool names_machine_;
  std::uint64_t turn_ = 0;  // of the episode
  Version version_;
};

}  // namespace

void play_placement_story(std::uint64_t seed, History& history, Data data) {
  PlacementStory(seed, history, data).play();
}

std::vector<std::string> placement_story_situations(Data data) {
  if (data == Data::disposable) return {"a copy with files moved"};
  std::vector<std::string> all{"a copy stayed on a drained machine",
                               "a copy stayed on a machine without the label",
                               "a deployment after a rebuild was refused",
                               "a deployment after a removal was refused",
                               "a deployment to a second machine was refused",
                               "a deployment to another machine was refused",
                               "a failing copy stayed",
                               "a machine joined late with data",
                               "a plan ran after `data` was accepted",
                               "a rollback to another machine was refused",
                               "a rollback to two copies was refused",
                               "a second copy was refused",
                               "a second copy without a machine was refused",
                               "an accepted plan left data behind"};
  for (std::size_t each = 0; each < condition_names.size(); ++each)
    all.push_back(holder_situation(static_cast<Condition>(each), false));
  for (const Condition each : conditions_after_rebuild) all.push_back(holder_situation(each, true));
  if (data == Data::unstated)
    all.insert(all.end(),
               {"a copy without files moved", "a machine that was not asked had data",
                "a drain found the first file", "a machine died with a file that it had not reported"});
  return all;
}

}  // namespace p2p::sim
