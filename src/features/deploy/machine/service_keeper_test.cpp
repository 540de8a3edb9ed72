#include "deploy/machine/service_keeper.hpp"

#include <gtest/gtest.h>

#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Kind = Wanted::Kind;
using LoadedState = ServiceKeeper::Loaded::State;

class FakeVersions final : public ServiceVersions {
 public:
  void install(std::string service, std::string package, bool replace, Done done) override {
    calls.push_back("install " + package + (replace ? " replace" : ""));
    if (problem) return done(fail(*problem));
    std::erase_if(services, [&](const Installed& old) {
      if (old.service != service) return false;
      before = {old.package};
      return true;
    });
    services.push_back({service, package, before});
    done({});
  }
  void restore(std::string, std::string package, bool /*gets_account*/, Restored done) override {
    calls.push_back("restore " + package);
    done(!std::exchange(services.front().edits, {}).empty());
  }
  void remove(std::string service, Removal /*what*/, Done done) override {
    calls.push_back("remove");
    std::erase_if(services, [&](const Installed& old) { return old.service == service; });
    done({});
  }
  [[nodiscard]] std::vector<Installed> installed() const override { return services; }

  std::vector<Installed> services;
  std::vector<std::string> before, calls;
  std::optional<Error> problem;
};

struct KeeperNode {
  ServiceReport keep(Wanted wanted, std::chrono::seconds time = 1s) {
    for (; time > 0s; time -= 1s) {
      executor.advance(1s);
      keeper.keep({{.service = "web",
                    .wanted = wanted,
                    .is_watched = true,
                    .is_deploying = true,
                    .attempt = attempt}});
    }
    return keeper.report("web");
  }

  ManualClock clock;
  ManualExecutor executor{clock};
  CaptureLog log;
  FakeVersions versions;
  ServiceKeeper::Loaded loaded{LoadedState::running};
  Result<void> health;
  std::string attempt = "first";
  int reloads = 0, forced_reloads = 0;
  ServiceKeeper keeper{
      executor,
      log,
      versions,
      {.loaded = [this](const std::string&) { return loaded; },
       .load =
           [this](const std::string&, ServiceKeeper::Load what, ServiceKeeper::Done done) {
             ++reloads;
             if (what == ServiceKeeper::Load::again) ++forced_reloads;
             done({});
           },
       .expect_change = [this](const std::string&) { versions.calls.emplace_back("expect a change"); },
       .check_health = [this](const std::string&, ServiceKeeper::Done done) { done(health); }}};
};

TEST(ServiceKeeper, a_full_disk_is_a_failure_at_once_and_deploying_again_retries_at_once) {
  KeeperNode node;
  node.versions.problem = Error(Errc::unavailable, "disk full").with("reason", "disk_full");
  EXPECT_EQ(node.keep({Kind::package, "one"}).state, ServiceState::failed);
  (void)node.keep({Kind::package, "one"}, 70s);
  node.versions.problem.reset();
  node.attempt = "second";
  EXPECT_EQ(node.keep({Kind::package, "one"}).state, ServiceState::running);
}

TEST(ServiceKeeper, a_node_that_is_stopping_says_so_and_reports_no_failure) {
  KeeperNode node;
  node.loaded = {LoadedState::failed, "the start was cancelled"};
  EXPECT_EQ(node.keep({Kind::package, "one"}).state, ServiceState::failed);
  node.loaded.is_node_stopping = true;
  const ServiceReport report = node.keeper.report("web");
  EXPECT_EQ(report.state, ServiceState::starting);
  EXPECT_EQ(report.error, "its node is stopping");
  EXPECT_TRUE(report.is_node_stopping);
}

TEST(ServiceKeeper, edits_are_reported_and_stay_until_the_version_is_deployed_again) {
  KeeperNode node;
  (void)node.keep({Kind::package, "one"});
  node.versions.services.front().edits = "main.py";
  EXPECT_EQ(node.keep({Kind::package, "one"}, 60s).edits, "main.py");
  node.attempt = "second";
  EXPECT_EQ(node.keep({Kind::package, "one"}).edits, "");
  EXPECT_EQ(node.reloads, 2);
  EXPECT_EQ(node.forced_reloads, 0) << "the loader may have noticed the changed files";
  EXPECT_EQ(node.versions.calls, (std::vector<std::string>{"install one", "expect a change", "restore one"}));
  node.attempt = "third";
  (void)node.keep({Kind::package, "one"});
  EXPECT_EQ(node.reloads, 2) << "nothing was edited";
}

TEST(ServiceKeeper, a_new_epoch_leaves_a_copy_alone_that_has_never_used_one) {
  KeeperNode node;
  node.keeper.note_epoch_use("other");
  for (const unsigned epoch : {5U, 5U, 7U, 7U})
    node.keeper.keep({{.service = "web", .wanted = {Kind::package, "one"}, .epoch = epoch}});
  EXPECT_EQ(node.reloads, 1);
}

TEST(ServiceKeeper, a_copy_that_has_used_its_epoch_is_reloaded_when_it_is_placed_anew) {
  KeeperNode node;
  node.keeper.note_epoch_use("web");
  for (const unsigned epoch : {0U, 5U, 5U, 0U, 7U, 7U}) {
    node.keeper.keep({{.service = "web", .wanted = {Kind::package, "one"}, .epoch = epoch}});
    EXPECT_EQ(node.reloads, epoch == 7 ? 2 : 1);
    EXPECT_EQ(node.forced_reloads, epoch == 7 ? 1 : 0);
  }
}

TEST(ServiceKeeper, installs_and_loads_what_is_wanted_once) {
  KeeperNode node;
  const ServiceReport report = node.keep({Kind::package, "one"}, 12s);
  EXPECT_EQ(node.versions.calls, std::vector<std::string>{"install one"});
  EXPECT_EQ(node.reloads, 1);
  EXPECT_EQ(report.state, ServiceState::running);
  EXPECT_EQ(report.package, "one");
  EXPECT_GE(report.healthy_for, 9s);
}

TEST(ServiceKeeper, does_not_load_again_what_the_node_has_loaded_at_its_start) {
  KeeperNode node;
  node.versions.services = {{"web", "one", {}}};
  EXPECT_EQ(node.keep({Kind::package, "one"}, 3s).state, ServiceState::running);
  EXPECT_EQ(node.reloads, 0);
}

TEST(ServiceKeeper, tries_again_with_growing_pauses) {
  KeeperNode node;
  node.versions.problem = Error(Errc::unavailable, "disk full");
  EXPECT_EQ(node.keep({Kind::package, "one"}, 3s).state, ServiceState::waiting);
  const ServiceReport report = node.keep({Kind::package, "one"}, 60s);
  EXPECT_EQ(report.state, ServiceState::failed);
  EXPECT_EQ(report.error, "disk full");
  EXPECT_LE(node.versions.calls.size(), 7U);
  node.versions.problem.reset();
  EXPECT_EQ(node.keep({Kind::package, "one"}, 70s).state, ServiceState::running);
}

TEST(ServiceKeeper, a_folder_that_was_put_there_by_hand_is_a_failure_at_once) {
  KeeperNode node;
  node.versions.problem = Error(Errc::conflict, "web was put there by hand");
  EXPECT_EQ(node.keep({Kind::package, "one"}).state, ServiceState::failed);
}

TEST(ServiceKeeper, a_version_that_does_not_run_is_not_tried_again) {
  KeeperNode node;
  node.loaded = {LoadedState::failed, "main.py:12: SyntaxError: invalid syntax\nmore"};
  const ServiceReport report = node.keep({Kind::package, "one"}, 600s);
  EXPECT_EQ(report.state, ServiceState::failed);
  EXPECT_EQ(report.error, "main.py:12: SyntaxError: invalid syntax");
  EXPECT_EQ(node.versions.calls.size(), 1U);
  EXPECT_EQ(node.reloads, 1);
}

TEST(ServiceKeeper, a_crash_fails_the_trial_while_the_version_is_still_starting_again) {
  KeeperNode node;
  (void)node.keep({Kind::package, "one"}, 3s);
  node.loaded = {.state = LoadedState::busy, .crashed_at = node.clock.now(), .crash = "it exited"};
  const ServiceReport report = node.keep({Kind::package, "one"});
  EXPECT_EQ(report.state, ServiceState::failed);
  EXPECT_EQ(report.error, "it exited");
}

TEST(ServiceKeeper, a_service_that_stays_unhealthy_has_failed) {
  KeeperNode node;
  node.health = fail(Errc::unavailable, "no database");
  EXPECT_EQ(node.keep({Kind::package, "one"}, 5s).state, ServiceState::starting);
  const ServiceReport report = node.keep({Kind::package, "one"}, 20s);
  EXPECT_EQ(report.state, ServiceState::failed);
  EXPECT_EQ(report.error,
            "health_check: no database; if it needs longer to warm up, raise health.warm_up in service.toml");
}

TEST(ServiceKeeper, removes_what_is_not_wanted_but_only_after_a_while) {
  KeeperNode node;
  node.versions.services = {{"web", "one", {}}};
  (void)node.keep({Kind::nothing, {}}, 3s);
  EXPECT_TRUE(node.versions.calls.empty());
  (void)node.keep({Kind::nothing, {}}, 5s);
  EXPECT_EQ(node.versions.calls, std::vector<std::string>{"remove"});
}

TEST(ServiceKeeper, returns_to_the_version_that_this_node_had_and_stays_there) {
  KeeperNode node;
  node.versions.services = {{"web", "new", {"mine"}}};
  (void)node.keep({Kind::own_before, "new"}, 30s);
  EXPECT_EQ(node.versions.calls, std::vector<std::string>{"install mine"});
}

TEST(ServiceKeeper, an_unconfirmed_order_changes_nothing) {
  KeeperNode node;
  node.versions.services = {{"web", "old", {}}};
  node.keeper.keep({{.service = "web", .wanted = {Kind::package, "rejected"}, .is_unconfirmed = true}});
  EXPECT_TRUE(node.keeper.has_outdated_files("web"));
  node.keeper.keep({{.service = "web", .wanted = {Kind::package, "old"}}});
  EXPECT_FALSE(node.keeper.has_outdated_files("web"));
  EXPECT_TRUE(node.versions.calls.empty());
}

TEST(ServiceKeeper, the_files_of_the_start_are_outdated_until_they_are_replaced_or_removed) {
  for (const Wanted& wanted :
       {Wanted{Kind::package, "old"}, Wanted{Kind::own_before, "rejected"}, Wanted{Kind::nothing, {}}}) {
    KeeperNode node;
    node.versions.services = {{"web", "rejected", {"old"}}};
    node.versions.problem = Error(Errc::not_found, "no node has the package");
    (void)node.keep(wanted);
    EXPECT_TRUE(node.keeper.has_outdated_files("web"));
    node.versions.problem.reset();
    (void)node.keep(wanted, 10s);
    EXPECT_FALSE(node.keeper.has_outdated_files("web"));
    EXPECT_EQ(node.keeper.has_requested_load("web"), wanted.kind != Kind::nothing);
  }
}

TEST(ServiceKeeper, leaves_alone_what_nobody_has_deployed) {
  KeeperNode node;
  EXPECT_TRUE(node.keep({Kind::nothing, {}}, 30s).is_by_hand);
  EXPECT_TRUE(node.versions.calls.empty());
}

}  // namespace
}  // namespace p2p
