#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/new_settings.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/releases/release_output.hpp"
#include "deploy/releases/release_plan.hpp"
#include "deploy/releases/release_watch.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;
using RunStatus = ReleaseRun::Status;

/// The nodes a and b, which do at once what the table wants. Versions are single hexadecimal digits, and 'f' does not start.
class Releases : public testing::Test {
 protected:
  Releases() {
    for (const char* id : {"a", "b"}) {
      fleet.push_back({.id = id});
      fleet.back().row = {.id = id, .metadata = {.protocol_level = protocol_level}};
      set_off(fleet.back(), false);
    }
  }
  static void set_off(FleetNode& node, bool is_off) {
    node.is_off = is_off;
    node.row.status = is_off ? "left" : "alive";
  }

  Result<Deployment> plan(char version, const std::vector<std::string>& nodes = {"a", "b"}) {
    const std::string toml = "[program]\nrun = ['./web']\nrelease = ['./web', 'migrate']\n";
    request.service = "web";
    request.package = std::string(64, version);
    request.select.nodes = nodes;
    request.healthy_for = {};
    request.settings = new_settings_of(toml);
    request.program = ProgramFacts::of(toml);
    return plan_deployment(current ? &*current : nullptr, request, fleet, {"ann", std::to_string(++changes)});
  }
  void begin(const Result<Deployment>& planned) {
    current = from_stored<Deployment>(to_stored(planned.value())).value();
    pass(1);
  }
  /// The machine offers its ticket, and then reports this status.
  void report(RunStatus status) {
    for (const RunStatus each : {RunStatus::preparing, status}) {
      ReleaseRun run = current->release.value();
      run.ticket = "ticket";
      run.status = each;
      fleet.at(run.node == "a" ? 0 : 1).reports["web"].release = run;
      pass(10);
    }
  }
  void pass(int seconds) {
    const auto look = [&](const std::string& id) {
      const FleetNode& node = *find_node(fleet, id);
      if (node.is_off) return NodeProgress{NodeProgress::Presence::gone};
      return NodeProgress{NodeProgress::Presence::alive, true, *node.report("web")};
    };
    for (; seconds > 0; --seconds, now += std::chrono::seconds(1)) {
      for (FleetNode& node : fleet) follow(node);
      if (!releases.advance(*current, look, false, now)) (void)rollouts.advance(*current, look, now);
    }
  }
  void follow(FleetNode& node) const {
    ServiceReport& own = node.reports["web"];
    if (const Wanted wanted = node.wanted(*current); !node.is_off && wanted.kind == Wanted::Kind::package)
      own.package = own.wanted = wanted.package;
    if (own.package.empty()) return;
    own.healthy_for = std::chrono::seconds(1);
    own.state = own.package.starts_with('f') ? ServiceState::failed : ServiceState::running;
  }
  void deploy(char version, const std::vector<std::string>& nodes = {"a", "b"}) {
    begin(plan(version, nodes));
    report(RunStatus::done);
  }
  [[nodiscard]] std::string versions() const {
    return {(fleet[0].installed("web") + '-').front(), (fleet[1].installed("web") + '-').front()};
  }

  FleetNodes fleet;
  DeploymentRequest request{};
  std::optional<Deployment> current;
  ReleaseWatch releases;
  RolloutWatch rollouts;
  Instant now{};
  int changes = 0;
};

TEST_F(Releases, only_a_new_version_has_one) {
  deploy('1', {"a"});
  EXPECT_FALSE(plan('1')->release);
  request.is_canary = true;
  deploy('2', {"a"});
  request.is_canary = false;
  begin(plan('2'));
  EXPECT_FALSE(current->release);
  pass(10);
  EXPECT_EQ(versions(), "22");
  EXPECT_FALSE(plan_rollback(*current, fleet, {"ann", "later"}, {})->release);
}

TEST_F(Releases, a_machine_that_joins_meanwhile_does_not_get_the_version) {
  begin(plan('1', {"*"}));
  report(RunStatus::running);
  EXPECT_EQ(wanted_on(*current, {.id = "c"}).kind, Wanted::Kind::as_it_is);
  report(RunStatus::done);
  EXPECT_EQ(wanted_on(*current, {.id = "c"}).kind, Wanted::Kind::package);
}

TEST_F(Releases, a_failure_undoes_the_deployment_even_with_no_rollback) {
  deploy('1');
  request.may_roll_back = false;
  begin(plan('2'));
  report(RunStatus::failed);
  EXPECT_EQ(current->rollout.status, RolloutStatus::rolled_back);
  EXPECT_EQ(current->package.front(), '1');
  EXPECT_EQ(versions(), "11");
}

TEST_F(Releases, a_failure_leaves_the_copies_of_a_rollout_that_has_stopped_halfway) {
  deploy('1');
  request.may_roll_back = false;
  deploy('f');
  ASSERT_EQ(versions(), "f1");
  request.may_roll_back = true;
  begin(plan('2'));
  report(RunStatus::failed);
  EXPECT_EQ(current->rollout.status, RolloutStatus::failed);
  EXPECT_EQ(versions(), "f1");
  EXPECT_TRUE(plan('2')->awaits_release());
  begin(plan_rollback(*current, fleet, {"ann", "later"}, {}));
  pass(10);
  EXPECT_EQ(versions(), "11");
}

TEST_F(Releases, it_waits_for_the_first_machine_that_is_on) {
  for (FleetNode& node : fleet) set_off(node, true);
  EXPECT_THAT(release_warnings(plan('1').value(), fleet),
              testing::ElementsAre(HasSubstr("every selected node is off")));
  begin(plan('1'));
  pass(600);
  set_off(fleet[1], false);
  pass(2);
  EXPECT_EQ(current->release->node, "b");
  EXPECT_EQ(versions(), "--");
  report(RunStatus::done);
  EXPECT_EQ(versions(), "-1");
  EXPECT_FALSE(current->rollout.is_on_trial);
}

TEST_F(Releases, that_of_a_stateful_service_runs_only_where_its_data_is) {
  request.is_stateful = true;
  deploy('1', {"a"});
  current->data_nodes = {"a"};
  set_off(fleet[0], true);
  fleet[0].row.in_inventory = true;
  EXPECT_THAT(release_warnings(plan('2').value(), fleet),
              testing::ElementsAre(HasSubstr("every selected node with its data is off"),
                                   HasSubstr("changes the DATA_DIR of only one, on a")));
  begin(plan('2'));
  pass(600);
  EXPECT_EQ(current->release->node, "a");
  EXPECT_TRUE(current->awaits_release());
  set_off(fleet[0], false);
  report(RunStatus::done);
  EXPECT_EQ(versions(), "22");
  request.is_canary = true;
  EXPECT_THAT(plan('3', {"b"}).error().message(), HasSubstr("no selected node has the data"));
}

TEST_F(Releases, a_version_that_was_deployed_without_facts_stays_refused_until_its_command_succeeds) {
  const std::string package(64, '1');
  deploy('1');
  current->programs.clear();
  for (const char version : {'1', '2'}) {
    begin(plan(version));
    report(RunStatus::failed);
    EXPECT_EQ(current->package, package);
    EXPECT_TRUE(may_lack_release(*current, package));
  }
  deploy('1');
  EXPECT_FALSE(may_lack_release(*current, package));

  // A rollback may return to a version whose command has once succeeded.
  deploy('2');
  begin(plan('1'));
  report(RunStatus::failed);
  EXPECT_FALSE(may_lack_release(*current, package));
}

TEST_F(Releases, the_wait_for_a_machine_ends) {
  for (FleetNode& node : fleet) set_off(node, true);
  begin(plan('1'));
  pass(3610);
  EXPECT_THAT(current->rollout.error, HasSubstr("every selected node has stayed off"));
}

TEST_F(Releases, one_that_may_have_started_never_moves_and_holds_up_the_next_until_its_time_limit) {
  deploy('1');
  begin(plan('2'));
  report(RunStatus::running);
  set_off(fleet[0], true);
  pass(70);
  EXPECT_EQ(current->release->node, "a");
  EXPECT_THAT(current->rollout.error, HasSubstr("is unknown"));
  EXPECT_EQ(versions(), "11");
  EXPECT_THAT(plan('3').error().message(), HasSubstr("may still be running on a"));
  begin(plan_removal(*current, fleet, {"ann", "later"}));
  pass(3600);
  EXPECT_FALSE(plan('3'));
  pass(800);
  EXPECT_EQ(current->release->status, RunStatus::unknown);
  EXPECT_EQ(plan('3')->release->node, "b");
}

// Release 1.4.0 refuses a request with a member that it does not know.
TEST(ReleaseFacts, only_a_program_with_a_release_command_sends_new_members) {
  const std::string toml = "[program]\nrun = ['./web']\n";
  const Value plain = to_request(ProgramFacts::of(toml).value());
  EXPECT_EQ(plain.find("release"), nullptr);
  EXPECT_EQ(plain.find("release_timeout_ms"), nullptr);
  EXPECT_EQ(to_request(ProgramFacts::of(toml + "release = ['a', 'b']").value())["release"], Value("a b"));
}

TEST(ReleaseOutput, a_report_has_the_last_whole_lines_and_the_log_says_where_it_is_cut) {
  ReleaseOutput output;
  ReleaseRun run;
  output.add(std::string(ReleaseOutput::max_log_bytes, 'x') + '\n', run);
  for (int line = 0; line < 5000; ++line) output.add("line \xff\n", run);
  EXPECT_EQ(run.lines, 5001U);
  EXPECT_TRUE(run.has_cut_lines);
  EXPECT_TRUE(run.output.starts_with("line ?\n"));
  EXPECT_TRUE(from_stored<ReleaseRun>(to_stored(run)));
  EXPECT_TRUE(
      output.log().ends_with("[35001 more bytes are not kept, because this file is limited to 8 MiB]\n"));
}

}  // namespace
}  // namespace p2p
