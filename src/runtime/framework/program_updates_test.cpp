// Random updates, crashes and stops of a program, behind a proxy that learns of each listing after a delay.
#include <map>
#include <random>
#include <set>

#include "framework/planned_services_test.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;

/// Each process has a number, which it reports as its port.
struct ProgramWorld {
  PlannedNode* node = nullptr;
  std::mt19937 random{};
  std::uint16_t last_number = 0;
  std::set<std::uint16_t> alive{};
  std::set<std::uint16_t> serving{};
  std::map<std::uint16_t, Instant> dropped_at{};  // by the proxy
  std::set<std::uint16_t> ever_listed{};
  std::map<std::string, int> seen{};
  std::string host = "127.0.0.1";
  bool is_database_down = false;
  milliseconds time_to_load{0};  // for each start

  [[nodiscard]] Instant now() const { return node->executor.clock().now(); }
  milliseconds up_to(unsigned most) { return milliseconds(random() % most); }
  std::uint16_t listed() {
    const auto all = node->services.program_listings().all();
    return all.empty() ? std::uint16_t{0} : *ever_listed.insert(all.at("shop").port).first;
  }
  void confirm(Job done) {
    std::set<std::uint16_t> gone = serving;
    gone.erase(listed());
    node->executor.post_at(now() + up_to(9000), [this, gone, done = std::move(done)]() mutable {
      for (const std::uint16_t number : gone) dropped_at.emplace(number, now());
      done();
    });
  }
};

struct PlayedProcess : BaseService {
  PlayedProcess(ProgramWorld& its_world, bool fails) : world(its_world), is_bad(fails) {}
  ~PlayedProcess() override {
    EXPECT_FALSE(world.alive.contains(number)) << "killed without its time to stop";
    end();
  }
  void end() {
    world.alive.erase(number);
    world.serving.erase(number);
  }
  Task<> initialize() override {
    EXPECT_TRUE(overlaps || world.alive.empty()) << "started beside another version";
    ++world.seen[world.alive.size() > 1 ? "three versions" : "start"];
    world.alive.insert(number);
    const milliseconds needed = world.time_to_load + world.up_to(3000);
    co_await sleep(Duration{std::chrono::nanoseconds(std::min(needed, start_limit)).count()});
    if (needed > start_limit) {
      end();
      throw Error(Errc::timeout, "it is too slow");
    }
    if (is_bad || world.is_database_down || config["KEY"] == Value("bad")) {
      end();
      throw std::runtime_error("it answers 500");
    }
    has_passed = true;
    world.serving.insert(number);
  }
  Task<> cleanup() override {
    EXPECT_TRUE(!has_passed || (world.dropped_at.contains(number) &&
                                world.now() - world.dropped_at[number] >= ProgramSettings().linger));
    world.serving.erase(number);
    co_await sleep(Duration{std::chrono::nanoseconds(world.up_to(30'000)).count()});
    end();
  }

  ProgramWorld& world;
  const std::uint16_t number = ++world.last_number;
  const std::string host = world.host;
  milliseconds start_limit{0};
  bool is_bad, overlaps = false, has_passed = false;
};

struct PlayedProgram final : ServiceInstance {
  PlayedProgram(ProgramWorld& its_world, std::string its_files)
      : world(its_world), files(std::move(its_files)) {
    (void)recreate();
  }
  [[nodiscard]] const std::string& name() const override { return service; }
  [[nodiscard]] std::string_view language() const override { return "program"; }
  [[nodiscard]] std::string_view isolation() const override { return "process"; }
  [[nodiscard]] const std::string& content_hash() const override { return files; }
  [[nodiscard]] BaseService& object() override { return *process; }
  [[nodiscard]] ProgramProcess program() const override {
    return {process->has_passed ? 1 : 0, process->number, process->host};
  }
  [[nodiscard]] Factory factory() const override {
    return [&world = world, files = files] { return std::make_unique<PlayedProgram>(world, files); };
  }
  void configure_program(const ServiceSettings& settings) override {
    process->overlaps = settings.reload == ReloadMode::overlap;
  }
  void set_start_limit(milliseconds limit, const std::string& /*name*/) override {
    process->start_limit = limit;
  }
  Task<> precheck(std::uint16_t /*own_port*/) override {
    if (files == "missing") throw std::runtime_error("it is not installed");
    co_return;
  }
  void on_unexpected_exit(ExitHandler handler) override { crashed = std::move(handler); }
  Recreated recreate() override {
    process = std::make_unique<PlayedProcess>(world, !files.starts_with("good"));
    return {};
  }
  CodeLeft unload() override {
    process.reset();
    return {};
  }

  ProgramWorld& world;
  const std::string files, service = "shop";
  std::unique_ptr<PlayedProcess> process;
  ExitHandler crashed;
};

struct ProgramPlay {
  explicit ProgramPlay(unsigned seed = 0) {
    world.node = &node;
    world.random.seed(seed);
    node.services.program_listings().confirm = [this](Job done) { world.confirm(std::move(done)); };
  }
  ~ProgramPlay() {
    bool has_stopped = false;
    node.services.program_shutdown().unlist_programs(
        [&] { node.services.stop_all([&] { has_stopped = true; }); });
    node.executor.advance(std::chrono::minutes(3));
    EXPECT_TRUE(has_stopped && world.alive.empty());
  }
  [[nodiscard]] const ServiceSlot* slot() const { return node.services.find_folder("shop"); }
  [[nodiscard]] bool runs() const { return slot() != nullptr && slot()->running != nullptr; }
  [[nodiscard]] std::string files() const { return runs() ? slot()->running->instance().content_hash() : ""; }
  void offer(const std::string& version, bool overlaps, milliseconds warm_up = {}) {
    ServiceSettings settings;
    settings.health.warm_up = warm_up;
    settings.process.program = ProgramSettings{.auto_port = true};
    settings.reload = overlaps ? ReloadMode::overlap : ReloadMode::stop_first;
    settings.stop = std::chrono::seconds(30);
    node.services.offer("shop", std::make_unique<PlayedProgram>(world, version), settings);
  }
  void crash() const {
    auto& program = static_cast<PlayedProgram&>(slot()->running->instance());
    program.process->end();
    std::exchange(program.crashed, {})("it was killed");
  }
  void wait(milliseconds time = std::chrono::minutes(2)) {
    for (const Instant end = world.now() + time; world.now() < end; node.executor.advance(milliseconds(50))) {
      const std::uint16_t listed = world.listed();
      ASSERT_TRUE(listed == 0 ? !forbids_gaps : world.serving.contains(listed));
      ASSERT_TRUE(slot() != nullptr || world.alive.empty());
    }
  }
  void act(bool overlaps) {
    const bool is_idle = runs() && slot()->is_idle();
    switch (world.random() % (forbids_gaps ? 6 : 10)) {
      case 0:
      case 1: return offer("good " + std::to_string(world.random() % 3), overlaps);
      case 2: return offer(world.random() % 2 == 0 ? "bad" : "missing", overlaps);
      case 3: world.seen["restart"] += node.services.restart("shop") ? 1 : 0; return;
      case 4:
        if (!is_idle) return;
        return node.services.settings_changes().change_config(
            "shop", Value{{"KEY", world.random() % 2 == 0 ? "bad" : "new"}},
            [this](const FailureReason&) { ++world.seen["refused variable"]; });
      case 5: return node.services.report_failure("shop", {"settings", "a typing error", {}, 0, 0, {}});
      case 6: return node.services.remove("shop");
      case 7: return node.services.disable("shop", "disabled");
      default:
        if (!runs()) return;
        ++world.seen[is_idle ? "crash" : "crash during an update"];
        crash();
    }
  }

  ProgramWorld world;
  PlannedNode node;
  bool forbids_gaps = false;
};

TEST(ProgramUpdates, only_a_serving_version_is_listed_and_each_lingers_before_it_stops) {
  std::map<std::string, int> seen;
  for (unsigned seed = 0; seed < 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ProgramPlay play(seed);
    play.offer("good", true);
    play.wait(milliseconds(4000));
    play.forbids_gaps = seed % 3 == 0;
    for (int step = 0; step < 30; ++step) {
      play.act(play.forbids_gaps || play.world.random() % 2 == 0);
      play.wait(play.world.up_to(step % 3 == 0 ? 40'000 : 3000));
    }
    if (seed % 2 == 0) continue;  // the node stops in the middle of it
    play.offer("good at last", true);
    play.wait();
    EXPECT_EQ(play.files(), "good at last");
    EXPECT_TRUE(play.slot()->is_idle() && !play.slot()->update_reason && play.world.alive.size() == 1);
    for (const auto& [situation, count] : play.world.seen) seen[situation] += count;
  }
  for (const char* situation :
       {"three versions", "restart", "refused variable", "crash", "crash during an update"})
    EXPECT_GT(seen[situation], 0) << situation;
}

TEST(ProgramUpdates, neither_a_missing_program_nor_the_return_to_the_old_files_stops_the_old_version) {
  ProgramPlay play;
  for (const char* files : {"good", "missing", "good"}) {
    play.offer(files, false);
    play.wait();
    EXPECT_EQ(play.slot()->update_reason.has_value(), play.files() != files);
  }
  EXPECT_EQ(play.world.ever_listed.size(), 1U);
}

TEST(ProgramUpdates, the_old_version_stays_for_the_old_workers_of_nginx_unless_its_successor_waits) {
  ProgramPlay play;
  Job workers_have_ended;
  play.node.services.program_listings().await_old_workers = [&](const std::string&, milliseconds limit,
                                                                Job done) {
    EXPECT_EQ(limit, std::chrono::seconds(30));
    workers_have_ended = std::move(done);
  };
  for (const char* files : {"good", "good 2"}) {
    play.offer(files, false);
    play.wait();
    EXPECT_EQ(play.files(), files);
  }
  play.offer("good 3", true);
  play.wait();
  EXPECT_EQ(play.world.serving.size(), 2U);
  play.node.services.program_listings().await_old_workers = nullptr;
  workers_have_ended();
  play.wait();
  EXPECT_EQ(play.world.alive.size(), 1U);
}

TEST(ProgramUpdates, the_last_good_version_is_tried_every_30_seconds_until_its_database_returns) {
  ProgramPlay play;
  for (const char* files : {"good", "bad"}) {
    play.offer(files, true);
    play.wait();
  }
  play.world.is_database_down = true;
  play.crash();
  play.wait();
  play.world.seen.clear();
  play.wait(std::chrono::minutes(55));
  EXPECT_NEAR(play.world.seen["start"], 105, 5);  // a start takes up to 3 s
  play.world.is_database_down = false;
  play.wait(std::chrono::seconds(34));
  EXPECT_EQ(play.files(), "good");
  EXPECT_EQ(play.node.update("shop"), "it answers 500");
}

TEST(ProgramUpdates, a_crashed_program_is_started_at_once_unless_it_keeps_crashing) {
  ProgramPlay play;
  const auto restarts_at_once = [&] {
    const auto before = play.slot()->restarts;
    play.crash();
    play.node.executor.advance(milliseconds(0));
    return play.slot()->restarts > before;
  };
  play.offer("good", true);
  play.wait(std::chrono::seconds(4));  // a start takes up to 3 s
  EXPECT_TRUE(restarts_at_once()) << "its first crash";
  play.wait(std::chrono::seconds(4));
  EXPECT_FALSE(restarts_at_once());
  play.wait(std::chrono::seconds(20));
  EXPECT_TRUE(restarts_at_once()) << "after a steady run";
}

/// Until the new version has replaced the old one, which then lingers.
void wait_for_switch(ProgramPlay& play) {
  const std::uint16_t before = play.world.listed();
  for (int step = 0; step < 100 && play.world.listed() == before; ++step) play.wait(milliseconds(50));
  play.wait(milliseconds(500));
  ASSERT_NE(play.world.listed(), before);
}

TEST(ProgramUpdates, the_old_process_is_listed_again_if_its_update_exits_while_it_lingers) {
  ProgramPlay play;
  play.offer("good", true);
  play.wait();
  const std::uint16_t old_process = play.world.listed();
  play.forbids_gaps = true;
  play.offer("good 2", true);
  wait_for_switch(play);
  play.crash();
  play.wait();
  EXPECT_EQ(play.node.update("shop"), "it was killed");
  play.offer("good", true);  // the rollback
  play.wait();
  EXPECT_EQ(play.world.listed(), old_process);
  EXPECT_EQ(play.world.seen["start"], 2);
  EXPECT_TRUE(play.slot()->is_idle() && !play.slot()->update_reason);
}

TEST(ProgramUpdates, a_value_is_refused_if_the_program_exits_while_the_old_process_lingers) {
  ProgramPlay play;
  play.offer("good", true);
  play.wait();
  const std::uint16_t old_process = play.world.listed();
  std::string refusal;
  play.node.services.settings_changes().change_config(
      "shop", Value{{"KEY", "new"}}, [&](const FailureReason& reason) { refusal = reason.message; });
  wait_for_switch(play);
  play.crash();
  play.wait();
  EXPECT_EQ(refusal, "it was killed");
  EXPECT_EQ(play.world.listed(), old_process);
}

TEST(ProgramUpdates, an_old_process_that_has_exited_too_is_not_listed_again) {
  ProgramPlay play;
  play.offer("good", true);
  play.wait();
  auto& old_program = static_cast<PlayedProgram&>(play.slot()->running->instance());
  play.offer("good 2", true);
  wait_for_switch(play);
  old_program.process->end();
  std::exchange(old_program.crashed, {})("it was killed");
  play.crash();
  play.wait();
  EXPECT_EQ(play.files(), "good 2");
}

TEST(ProgramUpdates, a_version_that_has_run_gets_the_time_that_it_needs_and_a_new_one_does_not) {
  ProgramPlay play;
  play.offer("good", false);
  play.wait();
  play.world.time_to_load = std::chrono::minutes(3);
  play.crash();
  play.wait(std::chrono::seconds(45));
  EXPECT_EQ(play.node.reason("shop"), "it is too slow; its next start gets 1m");
  EXPECT_TRUE(play.slot()->is_recovering() && play.node.services.is_settled());
  play.offer("good", false);
  play.wait(std::chrono::minutes(7));
  EXPECT_EQ(play.files(), "good");
  EXPECT_EQ(play.world.seen["start"], 5);

  play.offer("good 2", false);
  play.wait(std::chrono::minutes(5));
  EXPECT_EQ(play.node.update("shop"),
            "it is too slow; if a new version needs longer, raise health.warm_up in service.toml");
  EXPECT_EQ(play.files(), "good");
  EXPECT_EQ(play.world.seen["start"], 7) << "the old version has needed a single attempt";
}

TEST(ProgramUpdates, neither_an_update_nor_a_restart_waits_for_a_start_that_hangs) {
  ProgramPlay play;
  play.offer("good", false);
  play.wait();
  for (const std::string files : {"good", "good 2"}) {
    play.world.time_to_load = std::chrono::hours(24);
    play.crash();
    play.wait(std::chrono::minutes(20));
    play.world.time_to_load = {};
    if (files == "good")
      EXPECT_TRUE(play.node.services.restart("shop"));
    else
      play.offer(files, false);
    play.wait(std::chrono::seconds(40));
    EXPECT_EQ(play.files(), files);
  }
}

TEST(ProgramUpdates, other_files_cancel_the_start_of_a_new_version_only_if_it_has_failed_before) {
  ProgramPlay play;
  play.world.time_to_load = std::chrono::hours(24);
  play.offer("good 2", false);
  play.wait(std::chrono::seconds(40));
  EXPECT_EQ(play.node.retries, Events{}) << "a rollback gets time to arrive";
  play.wait(std::chrono::seconds(6));
  EXPECT_EQ(play.node.retries, Events{"shop"});
  for (const std::string files : {"good 2", "good 3", "good"}) {
    play.offer(files, false);
    const bool is_cancelled = play.slot()->candidate->interruption() == Stop::cancelled;
    EXPECT_EQ(is_cancelled, files == "good 3");
    for (int step = 0; is_cancelled && step < 60 && play.slot()->queued != nullptr; ++step)
      play.wait(std::chrono::seconds(1));
    for (int step = 0; step < 60 && !play.slot()->is_initializing(); ++step)
      play.wait(std::chrono::seconds(1));
    play.wait(std::chrono::seconds(1));
  }
}

TEST(ProgramUpdates, a_rollback_does_not_wait_for_the_warm_up_of_the_new_version) {
  for (const bool overlaps : {false, true}) {
    ProgramPlay play;
    play.offer("good", overlaps);
    play.wait();
    play.world.time_to_load = std::chrono::hours(24);
    play.offer("good 2", overlaps, std::chrono::hours(1));
    play.wait();
    play.world.time_to_load = {};
    play.offer("good", overlaps);
    play.wait();
    EXPECT_EQ(play.files(), "good");
    EXPECT_TRUE(play.slot()->is_idle());
  }
}

TEST(ProgramUpdates, a_program_restarts_once_when_the_address_of_its_node_changes) {
  ProgramPlay play;
  play.offer("good", true);
  play.wait();
  for (const char* host : {"127.0.0.1", "192.0.2.1", "192.0.2.1"}) {
    play.world.host = host;
    play.node.services.follow_address(*Endpoint::parse(host, 8001));
    play.wait();
    EXPECT_EQ(play.slot()->running->instance().program().host, host);
  }
  EXPECT_EQ(play.world.ever_listed.size(), 2U);
}

TEST(ProgramUpdates, no_program_runs_before_a_reboot_until_that_is_called_off) {
  ProgramPlay play;
  play.offer("good", true);
  play.wait();
  bool had_ended = false;
  play.node.services.program_shutdown().stop_programs([&] { had_ended = play.world.alive.empty(); });
  play.wait();
  play.offer("good 2", true);
  play.wait();
  EXPECT_TRUE(had_ended && play.world.alive.empty());
  play.node.services.program_shutdown().resume_programs();
  EXPECT_EQ(play.node.retries, Events{"shop"});
}

}  // namespace
}  // namespace p2p
