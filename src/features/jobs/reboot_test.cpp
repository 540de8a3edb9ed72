#include "jobs/reboot.hpp"

#include <optional>
#include <random>

#include <gtest/gtest.h>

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
  int boots = 0, requests = 0;
  std::uint64_t running_calls = 0;
  bool needs_reboot = true, is_drained = false, has_passed = false, is_going_down = false,
       is_checking = false;

  void start_node(bool has_systemd = true) {
    pending = nullptr;
    is_drained = false;
    reboot.emplace(clock,
                   Reboot::Machine{.boot_id = "boot-" + std::to_string(boots),
                                   .has_systemd = has_systemd,
                                   .needs_reboot = [this] { return needs_reboot; },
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
                                       }},
                   saved);
    reboot->resume();
  }
  void run(const std::string& command, std::chrono::milliseconds /*limit*/, std::function<void(Value)> done) {
    const bool is_reboot = command.contains("systemctl reboot");
    is_checking = command == "check";
    if (is_reboot) {
      EXPECT_TRUE(is_drained);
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
    if (choice == 51) return start_node();
    if (choice > 90 && std::exchange(is_going_down, false)) return (void)++boots, start_node();
    clock.advance(std::chrono::seconds(1));
    reboot->step();
  }
  /// Runs a job to its end. Only the check can fail, once the machine is back.
  Value finish(const std::string& job, bool passes, std::chrono::seconds limit = std::chrono::minutes(1)) {
    EXPECT_TRUE(reboot->start(job, Value{{"check", "check"}, {"if_needed", true}}, limit, "eve"));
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
  EXPECT_EQ(world.reboot->start("job", Value::object(), std::chrono::minutes(1)).error().code(),
            Errc::conflict);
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

TEST(Reboot, whatever_fails_it_reboots_at_most_once_and_succeeds_only_after_a_new_boot_and_the_check) {
  int successes = 0;
  for (unsigned seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    RebootWorld world;
    world.start_node();
    const bool was_drained = world.is_drained = seed % 2 == 0;
    ASSERT_TRUE(world.reboot->start("job", Value{{"check", "check"}}, std::chrono::minutes(1)));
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

}  // namespace
}  // namespace p2p
