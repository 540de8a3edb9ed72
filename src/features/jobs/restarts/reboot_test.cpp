#include "jobs/restarts/reboot.hpp"

#include <optional>
#include <random>

#include <gtest/gtest.h>
#include <p2p/detail/attachment.hpp>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

/// A node on a machine that exists only here. What it has asked for happens when the test says so.
struct RebootWorld {
  ManualClock clock;
  std::optional<Reboot> reboot;
  Value saved;
  int revoked_from_boot = -1;
  std::function<void(bool succeeds)> pending;
  int boots = 0, requests = 0, patches = 0;
  RestartFindings findings;
  std::vector<NodeDrain::Move> moves;
  bool was_clear = false, patch_works = true;
  const std::string report = "upgraded tool 1 -> 2\n";
  std::uint64_t running_calls = 0;
  bool needs_reboot = true, is_drained = false, has_passed = false, is_going_down = false,
       is_checking = false;

  void start_node(bool has_systemd = true) {
    pending = nullptr;
    is_drained = false;
    reboot.emplace(clock,
                   Reboot::Machine{.boot_id = "boot-" + std::to_string(boots),
                                   .has_systemd = has_systemd,
                                   .reboot_reason = [this] { return needs_reboot ? "new kernel" : ""; },
                                   .is_drained = [this] { return is_drained; },
                                   .set_drained = [this](bool drained) { is_drained = drained; },
                                   .running_calls = [this] { return running_calls; },
                                   .run = std::bind_front(&RebootWorld::run, this),
                                   .stop_command = [] {},
                                   .save = std::bind_front(&RebootWorld::save, this),
                                   .on_progress = [] {},
                                   .is_revoked =
                                       [this](const Value& credential) {
                                         return credential == Value("eve") && boots == revoked_from_boot;
                                       },
                                   .check_restart = std::bind_front(&RebootWorld::check_restart, this),
                                   .start_patch = std::bind_front(&RebootWorld::start_patch, this),
                                   .read_patch = std::bind_front(&RebootWorld::read_patch, this),
                                   .stop_patch = [](const std::string&) {},
                                   .moves = [this] { return moves; }},
                   saved);
    reboot->step();  // the first tick comes first
    EXPECT_FALSE(pending);
    reboot->resume();
  }
  static Reboot::Order order(const std::string& job,
                             std::chrono::milliseconds limit = std::chrono::minutes(1)) {
    return {.job = job,
            .timeout_ms = limit.count(),
            .reboot = Value{{"check", "check"}, {"if_needed", true}},
            .credential = "eve"};
  }
  void check_restart(RestartOptions options, std::function<void(RestartVerdict)> done) {
    pending = [=, this](bool) {
      was_clear = findings.locks.empty();
      done(findings.verdict(options));
    };
  }
  void start_patch(const Reboot::Order& /*order*/, Reboot::Reply done) {
    pending = [=, this](bool succeeds) {
      patches += succeeds ? 1 : 0;
      done(succeeds ? Result<Value>() : fail(Errc::forbidden, "no root socket"));
    };
  }
  void read_patch(const std::string& /*job*/, std::uint64_t after, Reboot::Reply done) {
    pending = [=, this](bool succeeds) {
      if (patches == 0 || !succeeds)
        return done(fail(patches == 0 ? Errc::not_found : Errc::unavailable, "no task"));
      const std::string bytes = report.substr(after, 8);
      done(Value{{"next", after + bytes.size()},
                 {"ended", bytes.empty() ? Value{{"status", patch_works ? "done" : "failed"}} : Value()}}
               .set(detail::attachment_member, bytes));
    };
  }
  void run(const std::string& command, std::chrono::milliseconds /*limit*/, std::function<void(Value)> done) {
    const bool is_reboot = command.contains("systemctl reboot");
    is_checking = command == "check";
    if (is_reboot) {
      EXPECT_TRUE(is_drained && was_clear);
      EXPECT_EQ(saved["phase"], Value("rebooting"));
      ++requests;
    }
    pending = [=, this](bool succeeds) {
      is_going_down = is_going_down || (is_reboot && succeeds);
      has_passed = has_passed || (command == "check" && succeeds);
      done(Value{{"status", succeeds ? "done" : "failed"}, {"return_code", succeeds ? 0 : 1}});
    };
  }
  void save(const Value& record, std::function<void(Result<void>)> done) {
    pending = [=, this](bool succeeds) {
      if (succeeds) saved = record;
      done(succeeds ? Result<void>() : fail(Errc::unavailable, "disk full"));
    };
  }
  void act(std::mt19937& random) {
    const auto choice = random() % 100;
    if (choice < 50 && pending) return std::exchange(pending, nullptr)(random() % 8 != 0);
    if (choice == 50 && random() % 4 == 0) return (void)reboot->cancel();
    if (choice >= 52 && choice < 70) findings.locks.assign(choice < 56 ? 1 : 0, "apt");
    if (choice == 51) return start_node();
    if (choice > 90 && std::exchange(is_going_down, false)) return (void)++boots, start_node();
    clock.advance(std::chrono::seconds(1));
    reboot->step();
  }
  /// Runs a job to its end. Only the check can fail, once the machine is back.
  Value finish(const std::string& job, bool passes, std::chrono::seconds limit = std::chrono::minutes(1)) {
    EXPECT_TRUE(reboot->start(order(job, limit)));
    while (reboot->read(0)["ended"].is_null()) {
      if (pending) {
        std::exchange(pending, nullptr)(passes || !std::exchange(is_checking, false));
      } else if (std::exchange(is_going_down, false)) {
        ++boots;
        start_node();
      } else {
        clock.advance(std::chrono::seconds(1));
        reboot->step();
      }
    }
    return reboot->read(0)["ended"]["status"];
  }
};

TEST(Reboot, a_machine_without_systemd_is_refused) {
  RebootWorld world;
  world.start_node(false);
  EXPECT_EQ(world.reboot->start(RebootWorld::order("job")).error().code(), Errc::conflict);
  EXPECT_FALSE(world.pending || world.is_drained);
}

TEST(Reboot, a_revocation_cancels_it_before_the_reboot_and_also_after_it) {
  for (const int boot : {0, 1}) {
    RebootWorld world;
    world.revoked_from_boot = boot;
    world.start_node();
    EXPECT_EQ(world.finish("job", true), Value("cancelled"));
    EXPECT_EQ(world.requests, boot);
    EXPECT_FALSE(world.has_passed);
  }
}

TEST(Reboot, a_retry_checks_a_machine_that_failed_its_check_and_then_ends_the_drain) {
  for (const bool needs_second_reboot : {false, true}) {
    RebootWorld world;
    world.start_node();
    EXPECT_EQ(world.finish("first", false), Value("failed"));
    world.needs_reboot = needs_second_reboot;
    EXPECT_EQ(world.finish("still-broken", false), Value("failed"));
    EXPECT_TRUE(world.is_drained);
    EXPECT_EQ(world.finish("repaired", true), Value("done"));
    EXPECT_TRUE(world.has_passed);
    EXPECT_FALSE(world.is_drained);
    EXPECT_EQ(world.boots, needs_second_reboot ? 3 : 1);
  }
}

TEST(Reboot, a_node_that_failed_its_check_stays_drained_across_restarts_until_it_is_resumed) {
  RebootWorld world;
  world.start_node();
  EXPECT_EQ(world.finish("job", false), Value("failed"));
  world.start_node();
  EXPECT_TRUE(world.is_drained);
  world.is_drained = false;
  world.reboot->step();
  std::exchange(world.pending, nullptr)(true);
  world.start_node();
  EXPECT_FALSE(world.is_drained);
}

TEST(Reboot, it_does_not_begin_after_its_time_limit) {
  RebootWorld world;
  world.start_node();
  world.running_calls = 1;
  EXPECT_EQ(world.finish("job", true, Reboot::longest_drain / 2), Value("failed"));
  EXPECT_EQ(world.requests, 0);
  EXPECT_FALSE(world.is_drained);
}

TEST(Reboot, it_waits_for_a_copy_that_moves_but_not_for_one_that_cannot) {
  for (const bool is_moving : {true, false}) {
    RebootWorld world;
    world.start_node();
    world.moves = {
        {.service = "web", .nodes = {}, .obstacle = is_moving ? "" : "no room", .is_moving = is_moving}};
    EXPECT_EQ(world.finish("job", true), Value(is_moving ? "failed" : "done"));
    EXPECT_EQ(world.requests, is_moving ? 0 : 1);
  }
}

TEST(Reboot, whatever_fails_it_reboots_at_most_once_and_succeeds_only_after_a_new_boot_and_the_check) {
  int successes = 0;
  for (unsigned seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    RebootWorld world;
    world.start_node();
    const bool was_drained = world.is_drained = seed % 2 == 0;
    ASSERT_TRUE(world.reboot->start(RebootWorld::order("job")));
    for (int i = 0; i < 1000 && world.reboot->knows("job") && world.reboot->read(0)["ended"].is_null(); ++i)
      world.act(random);
    const Value ended = world.reboot->read(0)["ended"];
    ASSERT_TRUE(ended.is_object() || !world.reboot->knows("job"));
    EXPECT_LE(world.requests, ended["started"] == Value(false) ? 0 : 1);
    if (ended["status"] != Value("done")) continue;
    ++successes;
    EXPECT_TRUE(world.boots == 1 && world.has_passed);
    EXPECT_TRUE(was_drained || !world.is_drained);
  }
  EXPECT_GT(successes, 100);
}

TEST(Reboot, a_lock_that_stays_or_a_node_that_would_not_start_prevents_it) {
  for (const std::string finding : {"wait apt is busy", "refuse it is masked"}) {
    RebootWorld world;
    world.start_node();
    world.findings.add_lines(finding);
    EXPECT_EQ(world.finish("job", true), Value("failed"));
    const Value ended = world.reboot->read(0)["ended"];
    EXPECT_EQ(ended["started"], Value(false));
    EXPECT_TRUE(ended["error"].get<std::string>().contains(finding.substr(finding.find(' '))));
    EXPECT_FALSE(world.requests > 0 || world.is_drained);
    EXPECT_EQ(world.findings.verdict({.is_forced = true}).kind, RestartVerdict::Kind::proceed);
  }
}

TEST(Reboot, only_a_running_package_manager_delays_the_answer_that_none_is_needed) {
  RebootWorld world;
  world.start_node();
  world.needs_reboot = false;
  world.findings.add_lines("wait a backup");
  EXPECT_EQ(world.finish("first", true), Value("done"));
  world.findings.add_lines("packages apt");
  EXPECT_EQ(world.finish("second", true), Value("failed"));
}

TEST(Reboot, whatever_fails_a_patch_runs_at_most_once_and_succeeds_only_with_its_whole_report) {
  int successes = 0;
  for (unsigned seed = 0; seed < 600; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    RebootWorld world;
    world.patch_works = seed % 5 != 0;
    world.needs_reboot = seed % 3 != 0;
    const bool may_reboot = seed % 2 == 0;
    const int boots = may_reboot && world.needs_reboot && world.patch_works ? 1 : 0;
    world.start_node();
    ASSERT_TRUE(world.reboot->start(
        {.job = "job",
         .timeout_ms = 60'000,
         .patch = Value{{"reboot", may_reboot}, {"check", "check"}, {"reboot_timeout_ms", 60'000}}}));
    for (int i = 0; i < 1000 && world.reboot->knows("job") && world.reboot->read(0)["ended"].is_null(); ++i)
      world.act(random);
    const Value item = world.reboot->read(0);
    ASSERT_TRUE(item["ended"].is_object() || !world.reboot->knows("job"));
    EXPECT_LE(world.patches, item["ended"]["started"] == Value(false) ? 0 : 1);
    EXPECT_LE(world.requests, boots);
    if (item["ended"]["status"] != Value("done")) continue;
    ++successes;
    EXPECT_TRUE(world.patch_works && world.has_passed && world.boots == boots && !world.is_drained);
    EXPECT_TRUE(item[detail::attachment_member].get<std::string>().starts_with(world.report));
  }
  EXPECT_GT(successes, 100);
}

}  // namespace
}  // namespace p2p
